//! Decides when to draw. A key press is drawn at once. Other changes wait for the next frame, so that many log lines
//! don't delay the keys.

use std::time::Duration;

/// Minimum time between two frames while many lines arrive.
pub const FRAME: Duration = Duration::from_millis(25);

/// Time of the last frame, and whether there are changes since then. Works with any monotonic time.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct FrameRate {
    drawn: Duration,
    stale: bool,
}

impl FrameRate {
    /// State right after a frame was drawn.
    pub const fn new(now: Duration) -> Self {
        Self { drawn: now, stale: false }
    }

    /// Records a change and returns whether to draw now. `at_once` is for changes that the operator waits for.
    pub fn changed(&mut self, at_once: bool, now: Duration) -> bool {
        let draw = at_once || now >= self.drawn + FRAME;
        self.stale = !draw;
        draw
    }

    pub const fn drew(&mut self, now: Duration) {
        *self = Self::new(now);
    }

    /// Time of the next frame, if one is needed.
    pub fn due(&self) -> Option<Duration> {
        self.stale.then_some(self.drawn + FRAME)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_key_is_drawn_at_once_and_lines_wait_for_their_frame() {
        let at = Duration::from_millis;
        let mut rate = FrameRate::new(at(0));
        assert!(!rate.changed(false, at(5)));
        assert_eq!(rate.due(), Some(at(25)));
        assert!(rate.changed(true, at(6)));
        rate.drew(at(7));
        assert_eq!(rate.due(), None, "nothing is left to draw");
        assert!(!rate.changed(false, at(20)));
        assert_eq!(rate.due(), Some(at(32)));
        assert!(rate.changed(false, at(32)), "the frame is due");
    }
}
