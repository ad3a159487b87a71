/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "protocol/local/table_file.h"

#include <stdatomic.h>
#include <string.h>

/* The daemon can be killed at any store. A torn position is harmless, because it only matches no other. */
void table_extension_store(const struct table_extension *content, uint8_t *bytes, size_t room_bytes)
{
	uint8_t position[sizeof(content->established_at)],
	    record[TABLE_EXTENSION_BYTES - EXTENSION_MIN_BYTES];
	struct extension extension = EXTENSION_OWN;
	struct bytes_writer payload, writer;

	if (content->has_lifted_hint)
		extension.features.incompatible |= FEATURE_LIFTED_HINT;
	if (content->had_full_count)
		extension.features.compatible |= FEATURE_FULL_COUNT;
	if (room_bytes >= TABLE_EXTENSION_BYTES) {
		bytes_writer_init_borrowed(&payload, position, sizeof(position));
		bytes_write_u64(&payload, content->established_at);
		bytes_writer_init_borrowed(&writer, record, sizeof(record));
		extension_write_record(&writer, EXTENSION_ESTABLISHED, &payload);
		extension.records = record;
		extension.records_bytes = sizeof(record);
		/* Before the length, which would revive a record that an older daemon has cut off. */
		memcpy(bytes + EXTENSION_MIN_BYTES, record, sizeof(record));
		atomic_signal_fence(memory_order_release);
	}
	bytes_writer_init_borrowed(&writer, bytes, room_bytes);
	extension_write(&writer, &extension);
}

bool table_extension_load(struct bytes_reader *reader, struct table_extension *ret_content)
{
	struct extension extension;
	struct bytes_reader payload;

	extension_read(reader, &extension);
	if (reader->failed)
		return false;
	ret_content->has_lifted_hint = (extension.features.incompatible & FEATURE_LIFTED_HINT) != 0;
	ret_content->had_full_count = (extension.features.compatible & FEATURE_FULL_COUNT) != 0;
	ret_content->established_at = extension_find(&extension, EXTENSION_ESTABLISHED, &payload)
					  ? bytes_read_u64(&payload)
					  : 0;
	extension.features.incompatible &= ~FEATURE_LIFTED_HINT;
	return extension_is_supported(&extension);
}
