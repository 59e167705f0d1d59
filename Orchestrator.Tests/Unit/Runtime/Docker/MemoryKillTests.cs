using System.Text;
using Orchestrator.NodeAgent.Runtime;
using Orchestrator.NodeAgent.Runtime.Docker;
using Orchestrator.Tests.Support.Runtime.Docker;

namespace Orchestrator.Tests.Unit.Runtime.Docker;

/// <summary>Engine 20.10 sets <c>OOMKilled</c> only when the container exits.</summary>
public sealed class MemoryKillTests
{
    private static readonly DateTimeOffset KilledAt = DateTimeOffset.FromUnixTimeSeconds(4_000_000_000);

    private static readonly ContainerObservation Running =
        new("c1", new TaskId("t1"), ContainerState.Running) { Pid = 7, StartedAt = KilledAt.AddHours(-1) };

    [Test]
    public async Task The_event_marks_a_running_container()
    {
        await using var engine = await FakeEngine.StartAsync(async context =>
        {
            if (!context.Request.Path.Value!.EndsWith("/events", StringComparison.Ordinal))
            {
                await context.Json("""
                    {"Id":"c1","State":{"Status":"running","OOMKilled":false},
                     "Config":{"Labels":{"swarmnet.cluster.id":"cluster1","swarmnet.task.id":"t1"}}}
                    """);
                return;
            }
            await context.Packets(Encoding.UTF8.GetBytes("""{"Action":"oom","Actor":{"ID":"c1"},"timeNano":4000000000000000000}""" + "\n"), 100);
            await context.Hang();
        });
        await using var runtime = RuntimeTasks.Runtime(engine.Client());
        Assert.That((await runtime.InspectAsync("c1", default))!.OutOfMemory, Is.False);

        using var limit = new CancellationTokenSource(Eventually.Patience);
        var seen = await runtime.WatchAsync(limit.Token).Select((RuntimeEvent _, CancellationToken ct) => new ValueTask<ContainerObservation?>(
            runtime.InspectAsync("c1", ct))).FirstAsync(container => container!.OutOfMemory, limit.Token);
        Assert.That(seen!.OutOfMemoryAt, Is.EqualTo(KilledAt));
    }

    [TestCase(-1, true)]
    [TestCase(1, false)]
    public void A_kill_explains_only_the_exit_of_its_own_run(int startedAfter, bool expected)
    {
        var kills = new MemoryKills(default);
        kills.Add("c1", KilledAt);
        var exited = Running with { State = ContainerState.Exited, StartedAt = KilledAt.AddSeconds(startedAfter) };
        Assert.That(kills.AddTo(exited).OutOfMemory, Is.EqualTo(expected));
    }

    [TestCase("0::/docker/c1", "memory.events", "oom 3\noom_kill 1\n", true)]
    [TestCase("0::/docker/c1", "memory.events", "oom 3\noom_kill 0\n", false)]
    [TestCase("4:memory,cpuacct:/docker/c1", "memory.oom_control", "oom_kill_disable 0\nunder_oom 0\noom_kill 2\n", true)]
    public void A_kill_while_the_daemon_was_stopped_is_read_from_the_cgroup(string group, string file, string counters, bool expected)
    {
        using var root = new TemporaryDirectory();
        Write("proc/self/mountinfo", "30 20 0:26 / /cgroup rw - cgroup cgroup rw\n");
        Write("proc/7/cgroup", group);
        foreach (var name in (string[])["memory.current", "memory.usage_in_bytes", "cpuacct.usage"])
            Write($"cgroup/docker/c1/{name}", "1");
        Write($"cgroup/docker/c1/{file}", counters);

        Assert.That(new MemoryKills(KilledAt, root.Path).AddTo(Running).OutOfMemory, Is.EqualTo(expected));

        void Write(string path, string text)
        {
            Directory.CreateDirectory(Path.GetDirectoryName(root.Child(path))!);
            File.WriteAllText(root.Child(path), text);
        }
    }
}
