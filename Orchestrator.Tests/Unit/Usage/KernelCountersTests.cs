using Orchestrator.NodeAgent.Runtime;
using Orchestrator.NodeAgent.Runtime.Usage;
using Orchestrator.NodeAgent.Tasks;
using Orchestrator.NodeAgent.Usage;
using Orchestrator.Tests.Unit.Builders;

namespace Orchestrator.Tests.Unit.Usage;

/// <summary>Sampling, on a directory that stands for /proc and /sys.</summary>
internal sealed class KernelCountersTests
{
    private static readonly TimeSpan Period = TimeSpan.FromSeconds(2);

    private TemporaryDirectory _root = null!;
    private KernelFiles _files = null!;
    private FakeTimeProvider _time = null!;
    private FakeRuntime _runtime = null!;
    private TaskSampler _sampler = null!;

    [SetUp]
    public void SetUp()
    {
        (_root, _time) = (new TemporaryDirectory(), new FakeTimeProvider());
        (_files, _runtime) = (new KernelFiles(_root.Path), new FakeRuntime(_time));
        _sampler = new TaskSampler(_runtime, _files, _time);
        Write("/proc/self/mountinfo", "30 20 0:26 / /sys/fs/cgroup rw - cgroup2 cgroup2 rw\n");
        SetNamespace("self", 1);
    }

    [TearDown]
    public async Task TearDown()
    {
        await _runtime.DisposeAsync();
        _root.Dispose();
    }

    [Test]
    public async Task Rates_come_from_the_kernel_after_one_call_to_the_runtime()
    {
        var task = Run(1);
        Assert.That(await SampleAsync(task), Is.Empty, "a rate needs two readings");
        SetCounters(task.ContainerId, pid: 1, cpuSeconds: 3, received: 4000);
        _time.Set(TimeSpan.FromHours(-5));
        var sample = (await SampleAsync(task)).Single();
        Assert.That((sample.Rates, sample.Window), Is.EqualTo((new UsageRates(1.5, 700, 2000, 1000), Period)));
        Assert.That(_runtime.Calls, Has.Count.EqualTo(1));
    }

    [Test]
    public async Task A_counter_reset_skips_one_sample()
    {
        var task = Run(1);
        SetCounters(task.ContainerId, pid: 1, cpuSeconds: 100, received: 9000);
        await SampleAsync(task);
        SetCounters(task.ContainerId, pid: 1, cpuSeconds: 1, received: 0);
        Assert.That(await SampleAsync(task), Is.Empty);
        SetCounters(task.ContainerId, pid: 1, cpuSeconds: 2, received: 0);
        Assert.That((await SampleAsync(task)).Single().Rates.Cpu, Is.EqualTo(0.5));
    }

    [Test]
    public async Task A_pod_is_the_sum_of_its_containers_with_the_network_once_and_survives_a_sidecar_restart()
    {
        var task = Run(1);
        Start("sidecar", task.TaskId, pid: 2);
        var sidecar = new PodContainerStatus { Name = "log", ContainerId = "sidecar", State = PodContainerState.Running };
        task = task with { Status = task.Status with { Containers = [sidecar] } };
        await SampleAsync(task);
        SetCounters(task.ContainerId, pid: 1, cpuSeconds: 2, received: 4000);
        SetCounters("sidecar", pid: 2, cpuSeconds: 1, received: 4000);
        Assert.That((await SampleAsync(task)).Single().Rates, Is.EqualTo(new UsageRates(1.5, 1400, 2000, 1000)));

        Directory.Delete($"{_root.Path}/proc/2", recursive: true);
        Start("sidecar", task.TaskId, pid: 3);
        Assert.That((await SampleAsync(task)).Single().Rates.Memory, Is.EqualTo(700));
        Assert.That((await SampleAsync(task)).Single().Rates.Memory, Is.EqualTo(1400));
    }

    [Test]
    public async Task The_traffic_of_the_host_network_or_of_a_shared_one_is_not_the_tasks([Values] bool isShared)
    {
        var task = Run(1);
        if (isShared)
            task = task with
            {
                Assignment = task.Assignment with
                {
                    Shared = [new SharedTask { Service = "web", TaskId = Assignments.Id(2) }],
                    ServiceLabels = StringMap.Empty.Add("swarmnet.network-from", "web"),
                },
            };
        else
            SetNamespace("1", 1);
        await SampleAsync(task);
        SetCounters(task.ContainerId, pid: 1, cpuSeconds: 2, received: 4000);
        Assert.That((await SampleAsync(task)).Single().Rates, Is.EqualTo(new UsageRates(1, 700, 0, 0)));
    }

    [Test]
    public async Task Invisible_containers_are_read_from_the_runtime_in_turns()
    {
        TaskRecord[] tasks = [.. Enumerable.Range(1, 20).Select(Run)];
        Write("/proc/self/mountinfo", "");
        var counts = new List<int>();
        for (var round = 0; round < 5; round++)
            counts.Add((await SampleAsync(tasks)).Length);
        Assert.That(string.Join(' ', counts), Is.EqualTo("0 0 0 10 20"), "ten reads in each round, two for each rate");
    }

    [Test]
    public async Task A_hung_engine_does_not_hold_back_the_other_tasks()
    {
        var known = Run(1);
        await SampleAsync(known);
        var hangs = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        _runtime.Before = (_, ct) => hangs.Task.WaitAsync(ct);
        var sampling = SampleAsync(known, Run(2));
        await _time.UntilTimerAsync(TaskSampler.RuntimeTimeout);
        _time.Advance(TaskSampler.RuntimeTimeout);
        Assert.That((await sampling).Single().TaskId, Is.EqualTo(known.TaskId));
    }

    [Test]
    public void Cgroup_v1_is_found_below_the_mounts_of_a_containerized_daemon()
    {
        Write("/proc/self/mountinfo", "1 0 0:1 /docker/outer /cg/cpu,cpuacct rw - cgroup cgroup rw,cpu,cpuacct\n"
            + "2 0 0:2 /docker/outer /cg/memory rw - cgroup cgroup rw,memory\n");
        Write("/proc/7/cgroup", "4:memory:/docker/outer/docker/abc\n2:cpu,cpuacct:/docker/outer/docker/abc\n0::/\n");
        Write("/cg/cpu,cpuacct/docker/abc/cpuacct.usage", "5000\n");
        Write("/cg/memory/docker/abc/memory.usage_in_bytes", "900\n");
        Write("/cg/memory/docker/abc/memory.stat", "inactive_file 1\ntotal_inactive_file 100\n");
        var stats = CgroupFiles.Find(_files, "abc", 7)!.Read(_files)!;
        Assert.That((stats.CpuNanoseconds, stats.MemoryBytes), Is.EqualTo((5000, 800)));
        Assert.That(CgroupFiles.Find(_files, "other", 7), Is.Null, "the process id belongs to another container");
    }

    [Test]
    public void A_process_task_without_a_cgroup_is_the_sum_of_its_process_tree()
    {
        foreach (var (pid, children) in new[] { (7, "8 "), (8, "") })
        {
            Write($"/proc/{pid}/stat", $"{pid} (a) b) S 1 7 7 0 -1 0 0 0 0 0 10 20 30 40 20 0 1 0 5\n");
            Write($"/proc/{pid}/statm", "100 5 2 0\n");
            Write($"/proc/{pid}/task/{pid}/children", children);
        }
        SetNamespace("7", 1);
        var stats = ContainerCounters.Find(_files, "task", 7, isProcess: true)!.Read()!;
        Assert.That((stats.CpuNanoseconds, stats.MemoryBytes), Is.EqualTo((2_000_000_000, 6 * Environment.SystemPageSize)));
        Assert.That(ContainerCounters.Find(_files, "task", 7, isProcess: false), Is.Null);
    }

    [TestCase(true, 110)]
    [TestCase(false, 3000)]
    public void The_host_counts_its_devices_or_else_its_default_route(bool hasDevices, long expected)
    {
        Write("/proc/stat", "cpu  10 20 30 9999 9999 1 2 3 7 7\ncpu0 1 1 1 1 1 1 1 1 1 1\n");
        Write("/proc/meminfo", "MemTotal:  1000 kB\nMemFree:  1 kB\nMemAvailable:  100 kB\n");
        Write("/proc/spl/kstat/zfs/arcstats", "c_min   4    1024\nsize    4    11264\nhdr_size   4  1\n");
        Write("/proc/self/net/route", "Iface\tDestination\nbond0\t00000000\nveth1\t0011000A\n");
        foreach (var device in hasDevices ? "eth0 eth1 vf0 vf0/master".Split(' ') : [])
            Write($"/sys/class/net/{device}/device", "");
        Write("/proc/self/net/dev", Devices(("eth0", 5), ("eth1", 5), ("vf0", 5), ("bond0", 5)));
        var host = new HostCounters(_files);
        host.Read();
        Write("/proc/self/net/dev", Devices(("eth0", 105), ("eth1", 15), ("vf0", 55), ("bond0", 3005), ("veth1", 77)));
        var reading = host.Read()!;
        Assert.That((reading.CpuNanoseconds, reading.AvailableBytes, reading.Network.In),
            Is.EqualTo((660_000_000, 110 << 10, expected)));
    }

    [Test]
    public void Damaged_files_give_no_reading_or_one_without_negative_numbers()
    {
        var random = new Random(1);
        string[] words = ["cpu ", "MemTotal:", "MemAvailable:", " ", "\n", ":", "-1", "7", "99999999999999999999", "\t", "x"];
        for (var round = 0; round < 50; round++)
        {
            foreach (var file in "stat meminfo self/net/dev self/net/route".Split(' '))
                Write($"/proc/{file}", string.Concat(random.GetItems(words, 40)));
            Assert.That(new HostCounters(_files).Read() is null or { CpuNanoseconds: >= 0, AvailableBytes: >= 0 });
        }
    }

    private Task<ImmutableArray<TaskSample>> SampleAsync(params TaskRecord[] tasks)
    {
        _time.Advance(Period);
        return _sampler.SampleAsync(tasks, Period, CancellationToken.None);
    }

    private TaskRecord Run(int number)
    {
        var (assignment, id) = (Assignments.Of(number), FakeRuntime.ContainerIdOf(Assignments.Id(number)));
        Start(id, assignment.TaskId, number);
        return TaskRecord.New(assignment) with { ContainerId = id, Status = new() { State = TaskState.Running } };
    }

    private void Start(string id, TaskId task, int pid)
    {
        _runtime.Add(new ContainerObservation(id, task, ContainerState.Running) { Pid = pid });
        Write($"/proc/{pid}/cgroup", $"0::/system.slice/docker-{id}.scope/init.scope\n");
        SetNamespace($"{pid}", 2);
        SetCounters(id, pid, 0, 0);
    }

    private void SetCounters(string id, int pid, int cpuSeconds, long received)
    {
        var group = $"/sys/fs/cgroup/system.slice/docker-{id}.scope";
        Write($"{group}/cpu.stat", $"usage_usec {cpuSeconds * 1_000_000}\nuser_usec 1\n");
        Write($"{group}/memory.current", "1000\n");
        Write($"{group}/memory.stat", "anon 5\ninactive_file 300\n");
        Write($"/proc/{pid}/net/dev", Devices(("lo", 5 * received), ("eth0", received)));
    }

    private static string Devices(params (string Name, long Received)[] devices) => "Inter-| Receive\n face |bytes\n"
        + string.Concat(devices.Select(one => $"  {one.Name}:{one.Received} 1 0 0 0 0 0 0 {one.Received / 2} 1 0 0 0 0 0 0\n"));

    private void SetNamespace(string process, int number)
    {
        var link = $"{Directory.CreateDirectory($"{_root.Path}/proc/{process}/ns").FullName}/net";
        File.Delete(link);
        File.CreateSymbolicLink(link, $"net:[{number}]");
    }

    private void Write(string path, string text)
    {
        Directory.CreateDirectory(Path.GetDirectoryName(_root.Path + path)!);
        File.WriteAllText(_root.Path + path, text);
    }
}
