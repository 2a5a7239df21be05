"""Dates of the recorded data, and how they move to today."""

import re
from datetime import datetime, timedelta, timezone

# The setting `from` of a relay. Its emails begin with X-Postrider-Id too, but are written when they are sent.
REPLACING_SENDER = "office@example.com"

# Turns tracking off in a submitted email. A relay gets this header before the stored bytes.
SUBMITTED_OPT_OUT = "X-PM-TrackLinks: None"


def time_in(**delay: float) -> str:
    return (datetime.now(timezone.utc) + timedelta(**delay)).isoformat(timespec="milliseconds").replace("+00:00", "Z")


def is_original(email: str) -> bool:
    """Whether an email is as it was submitted. It is stored as bytes, so its dates and its id were not moved."""
    email = email.removeprefix(f"{SUBMITTED_OPT_OUT}\r\n")
    return email.startswith("X-Postrider-Id:") and f"<{REPLACING_SENDER}>" not in email


class DateShift:
    """Moves all times by whole days, so that recorded data is 2 to 26 hours old: retention, expiry and cooldowns are
    then as they were. The day of a message is part of its id, of table names and of the names of objects, which move
    as well. With `extra_days` the data is that much older.

    The heartbeats of the recorded processes are as old, so `migrate` never takes one for a live process.
    """

    DATE = re.compile(r"(?<![0-9A-Za-z-])(20\d\d)-(\d\d)-(\d\d)(?![0-9-])")
    TABLE = re.compile(r"(?<=_)(20\d\d)(\d\d)(\d\d)(?!\d)")
    ID = re.compile(r"\b([0-9a-f]{8})-([0-9a-f]{4})-([07][0-9a-f]{3}-[0-9a-f]{4}-[0-9a-f]{12})\b")
    EVENT = re.compile(r"(?<=evt_)[0-9a-f]{12}")
    BOUNDARY = re.compile(r"([0-9a-f]{12})(7[0-9a-f]{19})")
    DAY_FOLDER = re.compile(r"(?<=/)\d{8}(?=/)")
    # The time in `Location.object` of stored content, in the hexadecimal of a dump.
    LOCATION = re.compile(r"(?<=b201[0-9a-f]{2}0a10)[0-9a-f]{12}(?=7)")
    # `Content.scheduled_for_us`, in the hexadecimal of a dump: the tag of field 30, and a varint of eight bytes.
    SCHEDULE = re.compile(r"(?<=f001)(?:[89a-f][0-9a-f]){7}0[0-9a-f]")
    # A time in the JSON of a demotion, of a provider's delivery history or of its refused senders, in microseconds.
    DEMOTION = re.compile(r"(?<=[ \[])\d{16}(?=[,\]}])")
    # When an email without a backup was sent, in the JSON of a rehearsal, in seconds.
    REHEARSAL = re.compile(r'(?<="sent_at": )\d{10}(?=[,}])')
    HEADER = re.compile(r"(?m)^Date: \w{3}, (\d\d \w{3} \d{4}) ")

    def __init__(self, recorded_at: datetime, extra_days: int = 0) -> None:
        self.recorded_at = recorded_at
        age = datetime.now(timezone.utc) - recorded_at - timedelta(hours=2)
        self.days = age // timedelta(days=1) - extra_days

    def statistics_minutes(self) -> int:
        """How far the statistics move. The shortest chart shows one hour, so they end less than 20 minutes ago. They
        move by whole intervals of the longest chart.
        """
        return (datetime.now(timezone.utc) - self.recorded_at) // timedelta(minutes=20) * 20

    def demotions_to_now(self, dump: str) -> str:
        """Makes the demotions in a dump, and their evidence, as young as they were. After a day they would end."""
        age = (datetime.now(timezone.utc) - self.recorded_at) // timedelta(microseconds=1)
        return self.DEMOTION.sub(lambda match: str(int(match[0]) + age), dump)

    def rehearsals_to_now(self, dump: str) -> str:
        """Makes the emails without a backup as young as they were. After a day their warning could end."""
        age = (datetime.now(timezone.utc) - self.recorded_at) // timedelta(seconds=1)
        return self.REHEARSAL.sub(lambda match: str(int(match[0]) + age), dump)

    def schedules_to_today(self, dump: str) -> str:
        """Moves the times for which emails are scheduled in the stored content of a dump."""
        return self.SCHEDULE.sub(self._shift_schedule, dump)

    def to_today(self, text):
        """Recorded text as it would be written today."""
        return self._shift(text, self.days)

    def to_recorded(self, text):
        """Text of today as it would have been recorded."""
        return self._shift(text, -self.days)

    def object_to_today(self, name: str) -> str:
        """The recorded name of an object as it would be today."""

        def folder(match: re.Match[str]) -> str:
            return f"{datetime.strptime(match[0], '%Y%m%d') + timedelta(days=self.days):%Y%m%d}"

        return self.DAY_FOLDER.sub(folder, self.to_today(name))

    def _is_near(self, time):
        return abs(time - self.recorded_at) < timedelta(days=abs(self.days) + 200)

    def _shift_schedule(self, match: re.Match[str]) -> str:
        time_us = sum((byte & 0x7F) << (7 * index) for index, byte in enumerate(bytes.fromhex(match[0])))
        if not self._is_near(datetime.fromtimestamp(time_us / 1_000_000, timezone.utc)):
            return match[0]
        time_us += self.days * 86_400_000_000
        *lower, highest = ((time_us >> (7 * index)) & 0x7F for index in range(8))
        return bytes([*(group | 0x80 for group in lower), highest]).hex()

    def _shift(self, text, days):
        def date(match, form):
            day = datetime(*map(int, match.groups()), tzinfo=timezone.utc)
            return (day + timedelta(days=days)).strftime(form) if self._is_near(day) else match[0]

        def milliseconds(digits):
            value = int(digits, 16)
            shifted = value + days * 86_400_000
            is_near = value < 1 << 43 and self._is_near(datetime.fromtimestamp(value / 1000, timezone.utc))
            return f"{shifted if is_near else value:012x}"

        def uuid(match):
            shifted = milliseconds(match[1] + match[2])
            return f"{shifted[:8]}-{shifted[8:]}-{match[3]}"

        text = self.DATE.sub(lambda match: date(match, "%Y-%m-%d"), text)
        text = self.TABLE.sub(lambda match: date(match, "%Y%m%d"), text)
        text = self.EVENT.sub(lambda match: milliseconds(match[0]), text)
        text = self.LOCATION.sub(lambda match: milliseconds(match[0]), text)
        return self.ID.sub(uuid, text)

    def email_to_recorded(self, text):
        """The same for an email, whose Date has another form and whose boundaries are made of the id."""
        if is_original(text):
            return text

        def header(match):
            day = datetime.strptime(match[1], "%d %b %Y") - timedelta(days=self.days)
            return f"Date: {day:%a, %d %b %Y} "

        def boundary(match):
            value = int(match[1], 16)
            if value > 1 << 43 or not self._is_near(datetime.fromtimestamp(value / 1000, timezone.utc)):
                return match[0]
            return f"{value - self.days * 86_400_000:012x}{match[2]}"

        return self.BOUNDARY.sub(boundary, self.HEADER.sub(header, self.to_recorded(text)))
