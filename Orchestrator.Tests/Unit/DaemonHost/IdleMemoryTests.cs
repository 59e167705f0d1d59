using Orchestrator.Executable.DaemonHost;

namespace Orchestrator.Tests.Unit.DaemonHost;

public sealed class IdleMemoryTests
{
    private const long Megabyte = 1 << 20, Light = IdleMemory.LightDaemonLoad;

    [TestCase(100, 101, 0, true, TestName = "The_quiet_after_a_rush_gives_memory_back")]
    [TestCase(100, 190, 0, false, TestName = "Nothing_is_collected_in_the_middle_of_a_rush")]
    [TestCase(100, 101, 99, false, TestName = "A_daemon_that_stays_quiet_is_left_alone")]
    public void Memory_is_released_once_after_a_burst(long before, long now, long collected, bool worthIt) =>
        Assert.That(
            IdleMemory.ShouldCollect(before * Megabyte, now * Megabyte, collected * Megabyte, heap: 0, Light), Is.EqualTo(worthIt));

    [TestCase(8, true)]
    [TestCase(500, false)]
    public void A_large_heap_is_collected_less_often(long heap, bool worthIt) =>
        Assert.That(IdleMemory.ShouldCollect(10 * Megabyte, 10 * Megabyte, collected: 0, heap * Megabyte, Light), Is.EqualTo(worthIt));

    [TestCase(10, true)]
    [TestCase(500, false)]
    public void Under_light_load_only_a_small_heap_is_collected(long heap, bool worthIt) =>
        Assert.That(IdleMemory.ShouldCollect(100 * Megabyte, 115 * Megabyte, collected: 0, heap * Megabyte, Light), Is.EqualTo(worthIt));

    [Test]
    public void Only_read_only_pages_that_equal_the_binary_or_a_library_are_unmapped()
    {
        const string Binary = "/opt/my tools/swarmnet";
        string[] smaps =
        [
            .. Mapping("1000-2000 r-xp", Binary), .. Mapping("2000-3000 r--p", Binary),
            .. Mapping("3000-4000 r--p", Binary, anonymous: 4), .. Mapping("4000-5000 r--p", Binary, swap: 4),
            .. Mapping("5000-6000 rw-p", Binary), .. Mapping("6000-7000 r-xp", ""), .. Mapping("7000-8000 r-xp", "/usr/lib/libc.so.6"),
            .. Mapping("8000-9000 r--p", "/var/lib/data"),
        ];
        (nuint, nuint)[] own = [(0x1000, 0x2000), (0x2000, 0x3000)];
        Assert.That(BinaryPages.Find(smaps, Binary, withLibraries: false), Is.EqualTo(own));
        Assert.That(BinaryPages.Find(smaps, Binary, withLibraries: true), Is.EqualTo(own.Append(((nuint)0x7000, (nuint)0x8000))));

        static string[] Mapping(string head, string path, int anonymous = 0, int swap = 0) =>
        [
            $"{head} 00000000 fe:00 71             {path}", "Rss:                   4 kB", $"Anonymous:             {anonymous} kB",
            $"Swap:                  {swap} kB", "SwapPss:               0 kB", "VmFlags: rd ex mr mw me",
        ];
    }
}
