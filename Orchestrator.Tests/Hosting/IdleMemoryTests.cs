using Orchestrator.Hosting;

namespace Orchestrator.Tests.Hosting;

public sealed class IdleMemoryTests
{
    private const long Megabyte = 1 << 20;

    [TestCase(100, 101, 0, true, TestName = "The_quiet_after_a_rush_gives_memory_back")]
    [TestCase(100, 190, 0, false, TestName = "Nothing_is_collected_in_the_middle_of_a_rush")]
    [TestCase(100, 101, 99, false, TestName = "A_daemon_that_stays_quiet_is_left_alone")]
    public void Memory_is_given_back_once_after_a_rush(long before, long now, long collected, bool worthIt) =>
        Assert.That(
            IdleMemory.IsWorthIt(before * Megabyte, now * Megabyte, collected * Megabyte), Is.EqualTo(worthIt));

    [Test]
    public void Only_the_code_of_the_binary_is_unmapped()
    {
        string[] maps =
        [
            "00400000-00405000 r--p 00000000 fe:00 71                         /opt/my tools/swarmnet",
            "00405000-01d5e000 r-xp 00005000 fe:00 71                         /opt/my tools/swarmnet",
            "02f36000-04a24000 rw-p 02b36000 fe:00 71                         /opt/my tools/swarmnet",
            "7f0000000000-7f0000001000 r-xp 00000000 00:00 0 ",
            "7f0000002000-7f0000003000 r-xp 00026000 fe:00 12                 /usr/lib/libc.so.6",
        ];
        Assert.That(CodePages.Find(maps, "/opt/my tools/swarmnet"), Is.EqualTo(new[] { ((nuint)0x405000, (nuint)0x1d5e000) }));
    }
}
