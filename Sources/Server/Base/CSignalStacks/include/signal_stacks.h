#pragma once

/// Gives the calling thread an alternate signal stack. Call it once, on the main thread.
///
/// All other threads of a program that links this module get such a stack when they start.
void martlet_install_main_signal_stack(void);
