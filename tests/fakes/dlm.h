/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Replaces libdlm, libdlmcontrol and dlm_controld. */
#ifndef TESTS_FAKES_DLM_H
#define TESTS_FAKES_DLM_H

#include <stdatomic.h>
#include <stdint.h>
#include <sys/types.h>

#include <libdlm.h>

#define LOCKS_MAX 4096

#define FENCING			     "enable_fencing=1\nenable_startup_fencing=1\n"
#define NO_FENCING		     "enable_fencing=0 (dlm.conf)\nenable_startup_fencing=1\n"
#define NO_STARTUP_FENCING	     "enable_fencing=1\nenable_startup_fencing=0 (dlm.conf)\n"
#define STARTUP_FENCING_BY_PACEMAKER "enable_fencing=1\nenable_startup_fencing=0 (cli option)\n"

struct lock {
	void (*ast_fn)(void *argument);
	void *argument;
	struct dlm_lksb *lksb;
	bool unlocks, ast_due, waits;
	int status; /* of the last AST, or of the one that is due */
	char name[32];
	uint32_t mode, flags;
};

/* The stand-in: what it is to answer, and what it was asked. */
struct fake_dlm {
	_Atomic(const char *) options; /* of dlm_controld; NULL: it does not run */
	atomic_int controld_fd;	       /* connections are copies of it */
	int controld_end;	       /* closed when dlm_controld ends */
	atomic_bool controld_hangs;    /* connecting to it takes until this is false */
	atomic_bool lockspace_exists, join_hangs;
	atomic_uint joins_started;
	bool orphan, external_orphan;
	atomic_int collisions;			   /* so many more LKF_NOQUEUE requests are refused */
	atomic_int joins_refused;		   /* how many more */
	atomic_int refusal;			   /* the status for a collision, if it is not EAGAIN */
	atomic_int lock_failures, unlock_failures; /* how many more calls fail */
	atomic_bool is_stopped;			   /* no AST arrives */
	atomic_bool peers_live;	 /* a request for the lock of another node waits until it is cancelled */
	atomic_uint polls;	 /* calls of dlm_ls_get_fd() */
	atomic_uint descriptors; /* above stderr, of the thread that has last tried to open the lockspace */
	int ast_fd;		 /* of the port's thread */
	struct lock locks[LOCKS_MAX];
	atomic_uint lock_count;
	atomic_uint created, released, closed, adopted;
};

extern struct fake_dlm dlm;

/* `uid` owns its socket. */
void controld_start_as(uid_t uid, const char *options);
void controld_start(const char *options);
void controld_end(void);

#endif
