using Orchestrator.Executable.Configuration;
using Orchestrator.NodeAgent;
using Orchestrator.NodeAgent.Images;
using Orchestrator.NodeAgent.Tasks;

namespace Orchestrator.Tests.Unit.Images;

[FixtureLifeCycle(LifeCycle.InstancePerTestCase)]
public sealed class DiskMonitorTests
{
    private const long MiB = 1 << 20;
    private const long GiB = 1 << 30;

    private DiskSpace? _space;

    [TestCase(4000 * GiB, 11 * GiB, false, false)]
    [TestCase(4000 * GiB, 9 * GiB, true, false)]
    [TestCase(4000 * GiB, 1000 * MiB, true, true)]
    [TestCase(8 * GiB, 2 * GiB, false, false)]
    [TestCase(8 * GiB, 500 * MiB, true, false)]
    [TestCase(8 * GiB, 400 * MiB, true, true)]
    public void The_default_thresholds_suit_large_and_small_disks(long total, long free, bool hasPressure, bool isFull)
    {
        _space = new DiskSpace(total, free, 0, 0);
        var condition = Monitor().Measure();
        Assert.That((condition.Pressure.Length > 0, condition.Full.Length > 0), Is.EqualTo((hasPressure, isFull)));
    }

    [Test]
    public void A_disk_near_its_threshold_does_not_flap()
    {
        var monitor = Monitor();
        var reasons = new long[] { 1030, 1020, 1030, 900, 1200 }.Select(free =>
        {
            _space = new DiskSpace(100 * GiB, free * MiB, 0, 0);
            return monitor.Measure().Full;
        });
        const string full = "free space at /data fell below 1GiB";
        Assert.That(reasons.ToList(), Is.EqualTo(new[] { "", full, full, full, "" }));
    }

    [Test]
    public void A_disk_without_free_inodes_is_full()
    {
        _space = new DiskSpace(100 * GiB, 90 * GiB, 5_000_000, 20);
        Assert.That(Monitor().Measure().Full, Is.EqualTo("free inodes at /data fell below 10000"));
    }

    [Test]
    public void An_inode_count_beyond_the_range_of_a_long_is_no_shortage()
    {
        _space = new DiskSpace(100 * GiB, 90 * GiB, 5_000_000, -1);
        Assert.That(Monitor().Measure(), Is.EqualTo(new DiskCondition()));
    }

    [Test]
    public void A_directory_that_cannot_be_measured_is_not_full() =>
        Assert.That(Monitor().Measure(), Is.EqualTo(new DiskCondition()));

    [Test]
    public void A_threshold_of_zero_is_disabled([Values("0", "0%")] string text)
    {
        _space = new DiskSpace(100 * GiB, 0, 1000, 0);
        Assert.That(Monitor(FreeSpaceThreshold.Parse(text)).Measure(), Is.EqualTo(new DiskCondition()));
    }

    [Test]
    public void An_invalid_threshold_is_rejected([Values("101%", "-1%", "NaN%", "%", "much")] string text) =>
        Assert.That(() => FreeSpaceThreshold.Parse(text), Throws.TypeOf<FormatException>());

    [Test]
    public void The_size_of_a_real_disk_matches_the_frameworks() =>
        Assert.That(DiskSpace.Of("/")?.TotalBytes, Is.EqualTo(new DriveInfo("/").TotalSize));

    [Test]
    public void The_local_disks_that_tasks_write_to_are_measured()
    {
        const string table = """
            1 0 0:50 / / rw - overlay overlay rw
            2 1 8:16 /pg /data rw,relatime master:1 - ext4 /dev/sdb rw
            3 1 8:16 /wal /wal rw - ext4 /dev/sdb rw
            4 1 0:60 / /shared rw - nfs4 server:/ rw
            5 1 8:32 / /input ro - xfs /dev/sdc ro
            """;
        var assignment = Assignments.Of();
        Mount[] mounts =
        [
            new() { Type = MountType.Volume, Target = "/data/" }, new() { Type = MountType.Bind, Target = "/wal" },
            new() { Type = MountType.Volume, Target = "/shared" },
            new() { Type = MountType.Bind, Target = "/input", ReadOnly = true },
        ];
        var task = new TaskRecord
        {
            Assignment = assignment with
            {
                Template = new() { Container = assignment.Template.Container with { Mounts = [.. mounts] } },
            },
            Status = new() { State = TaskState.Running, Container = new() { Pid = 7 } },
        };
        var disks = MountedDisks.Of([task], _ => table).ToList();
        var options = new AgentOptions
        {
            DataDirectory = "/data", Hostname = "a", ImageGcFreeDisk = new DaemonOptions().ImageGcFreeDisk,
        };
        var monitor = new DiskMonitor(options, () => []) { Read = _ => new(GiB, 0, 0, 0), Volumes = () => disks };

        Assert.That(disks.Select(disk => disk.Path), Is.EqualTo(["/proc/7/root/data"]));
        Assert.That(monitor.Measure().VolumePressure, Does.StartWith($"free space at /data in {assignment.TaskName}"));
        Assert.That((monitor.Current.Pressure, monitor.Current.Full), Is.EqualTo(("", "")));
    }

    [TestCase("/media/My Files", @"/media/My\040Files")]
    [TestCase("/a\tb\nc\\040", @"/a\011b\012c\134040")]
    public void Escapes_in_mount_points_are_decoded(string path, string escaped)
    {
        var table = $"2 1 8:16 / {escaped} rw - ext4 /dev/sdb rw";
        var assignment = Assignments.Of();
        var container = assignment.Template.Container with { Mounts = [new() { Type = MountType.Bind, Target = path }] };
        var task = new TaskRecord
        {
            Assignment = assignment with { Template = new() { Container = container } },
            Status = new() { State = TaskState.Running, Container = new() { Pid = 7 } },
        };

        var disks = MountedDisks.Of([task], _ => table).ToList();

        Assert.That(disks.Select(disk => disk.Path), Is.EqualTo([$"/proc/7/root{path}"]));
        Assert.That(MountedDisks.WithEarlier([], disks, [task], () => table).Select(disk => disk.Path), Is.EqualTo([path]));
    }

    private DiskMonitor Monitor(FreeSpaceThreshold? both = null)
    {
        var defaults = new DaemonOptions();
        var options = new AgentOptions
        {
            DataDirectory = "/data", Hostname = "a",
            MinFreeDisk = both ?? defaults.MinFreeDisk, ImageGcFreeDisk = both ?? defaults.ImageGcFreeDisk,
        };
        return new DiskMonitor(options, () => ["/data"]) { Read = _ => _space };
    }
}
