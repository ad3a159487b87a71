/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "daemon/ctl/table.h"

#include <assert.h>
#include <stdarg.h>
#include <stdlib.h>
#include <string.h>

#include "common/memory.h"
#include "common/printable.h"
#include "daemon/ctl/fold.h"

static char *text_make(const char *format, va_list arguments)
{
	char *text, *shown;
	size_t size;

	if (vasprintf(&text, format, arguments) < 0)
		abort();
	size = PRINTABLE_BYTES(strlen(text) + 1);
	shown = memory_new(size);
	(void)printable(text, shown, size);
	free(text);
	return shown;
}

void table_row(struct table *table)
{
	table->rows = reallocarray(table->rows, table->count + 1, sizeof(*table->rows));
	if (table->rows == NULL)
		abort();
	table->rows[table->count++] = (struct table_row){.count = 0};
}

void table_cell(struct table *table, const char *format, ...)
{
	struct table_row *row = &table->rows[table->count - 1];
	va_list arguments;

	assert(row->count < TABLE_COLUMNS_MAX);
	va_start(arguments, format);
	row->cells[row->count++] = text_make(format, arguments);
	va_end(arguments);
}

void table_cells(struct table *table, ...)
{
	va_list arguments;
	const char *text;

	va_start(arguments, table);
	while ((text = va_arg(arguments, const char *)) != NULL)
		table_cell(table, "%s", text);
	va_end(arguments);
}

void table_note(struct table *table, const char *format, ...)
{
	va_list arguments;

	table_row(table);
	va_start(arguments, format);
	table->rows[table->count - 1].note = text_make(format, arguments);
	va_end(arguments);
}

void table_advice(struct table *table, const char *command)
{
	table_note(table, "Next: %s", command);
	table->rows[table->count - 1].is_advice = true;
}

static void row_print(const struct table_row *row, const int widths[TABLE_COLUMNS_MAX], FILE *out)
{

	/* The last cell needs no blanks after it. */
	for (unsigned i = 0; i < row->count; i++)
		fprintf(out, "%s%-*s", i == 0 ? "" : "  ", i + 1 < row->count ? widths[i] : 0, row->cells[i]);
	fputc('\n', out);
}

static void measure(const struct table *table, int widths[TABLE_COLUMNS_MAX])
{
	for (size_t i = 0; i < table->count; i++)
		for (unsigned j = 0; j < table->rows[i].count; j++)
			if (widths[j] < (int)strlen(table->rows[i].cells[j]))
				widths[j] = (int)strlen(table->rows[i].cells[j]);
}

size_t table_width(const struct table *table)
{
	int widths[TABLE_COLUMNS_MAX] = {0};
	size_t width = 0;

	measure(table, widths);
	for (unsigned j = 0; j < TABLE_COLUMNS_MAX; j++)
		if (widths[j] > 0)
			width += (size_t)widths[j] + (j == 0 ? 0 : 2);
	return width;
}

void table_free(struct table *table)
{
	for (size_t i = 0; i < table->count; i++) {
		for (unsigned j = 0; j < table->rows[i].count; j++)
			free(table->rows[i].cells[j]);
		free(table->rows[i].note);
	}
	free(table->rows);
	*table = TABLE_EMPTY;
}

void table_print(struct table *table, FILE *out)
{
	int widths[TABLE_COLUMNS_MAX] = {0};

	measure(table, widths);
	for (size_t i = 0; i < table->count; i++)
		if (table->rows[i].note != NULL)
			fold_print(out, table->note_width, 2, table->rows[i].note);
		else
			row_print(&table->rows[i], widths, out);
	table_free(table);
}
