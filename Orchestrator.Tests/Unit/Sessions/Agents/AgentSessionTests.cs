using Orchestrator.Core.Options;
using Orchestrator.NodeAgent.Runtime;
using Orchestrator.Tests.Support.Sessions.Agents;

namespace Orchestrator.Tests.Unit.Sessions.Agents;

[TestFixture]
internal sealed class AgentSessionTests
{
    private AgentRig _rig = null!;
    private ScriptedManager _manager = null!;

    [SetUp]
    public async Task SetUp()
    {
        _rig = new AgentRig();
        _manager = await _rig.AddManagerAsync();
    }

    [TearDown]
    public async Task TearDown() => await _rig.DisposeAsync();

    [Test]
    public async Task An_agent_sends_its_description_and_certificate_on_connect()
    {
        var session = await ConnectAsync();

        var hello = await session.HearAsync<AgentHello>();

        Assert.That((hello.Description.Hostname, hello.Description.Runtime), Is.EqualTo(("alpha", "fake")));
        Assert.That(hello.Description.RuntimeError, Is.Empty);
        Assert.That(session.Peer, Is.EqualTo(_rig.Identity.Current.Peer));
    }

    [Test]
    public async Task Daemon_labels_override_engine_labels_except_built_in_ones()
    {
        _rig.Runtime.EngineLabels = StringMap.Empty.Add("region", "us").Add("rack", "r1").Add("kernelversion", "6.1");
        _rig.EngineLabels = StringMap.Empty.Add("region", "eu").Add("kernelversion", "9").Add("storagedriver", "none");

        var hello = await (await ConnectAsync()).HearAsync<AgentHello>();

        Assert.That(hello.Description.EngineLabels.Select(label => $"{label.Key}={label.Value}"),
            Is.EqualTo(new[] { "kernelversion=6.1", "rack=r1", "region=eu" }));
    }

    [Test]
    public async Task Reserved_and_generic_resources_are_reported()
    {
        var hello = await (await ConnectAsync()).HearAsync<AgentHello>();
        Assert.That(hello.Description.Reserved.MemoryBytes, Is.EqualTo(1 << 20));
        Assert.That(hello.Description.Resources.Generic, Does.Contain(new GenericResource { Kind = "gpu", Unit = "one" }));
    }

    [Test]
    public async Task An_assigned_task_is_run_and_reported()
    {
        var session = await ConnectAsync();

        await session.SendAsync(Assignments.Complete(1, Assignments.Of()));

        Assert.That((await session.HearAsync(Assignments.Id(1), TaskState.Running)).Container!.Pid, Is.Not.Zero);
        await session.SendAsync(Assignments.Change(1, Assignments.Of(desired: TaskState.Shutdown)));
        await session.HearAsync(Assignments.Id(1), TaskState.Shutdown);
    }

    [Test, CancelAfter(60_000)]
    public async Task Tasks_end_with_the_host_but_not_with_the_daemon(CancellationToken ct)
    {
        var session = await ConnectAsync();
        await session.SendAsync(Assignments.Complete(1, Assignments.Of()));
        await session.HearAsync(Assignments.Id(1), TaskState.Running);
        await _rig.Agent.PrepareForExitAsync(ct);
        Assert.That(_rig.Agent.Description.RuntimeError, Is.Empty);

        _rig.IsHostStopping = true;
        var exit = _rig.Agent.PrepareForExitAsync(ct);
        await session.HearAsync<AgentDescription>(news => news.Description.RuntimeError.Length > 0);
        var ended = await session.HearAsync(Assignments.Id(1), TaskState.Failed);
        await exit;
        Assert.That(ended.Details.Kind, Is.EqualTo(TaskErrorKind.HostEvent));
    }

    [Test]
    public async Task A_409_refusal_is_reported_as_a_cloned_host()
    {
        _manager.Refusal = 409;
        _rig.Start(_manager.Address);
        await Eventually.True("the refusal", () => _rig.Agent.SessionFailure is { IsClone: true });
        _manager.Refusal = null;
        await Eventually.True("a session", () => _rig.Agent.SessionFailure is null);
    }

    [Test]
    public async Task Status_updates_are_batched_while_a_report_is_unacknowledged()
    {
        var session = await ConnectAsync();
        var tasks = Enumerable.Range(1, 50).Select(number => Assignments.Of(number)).ToArray();

        await session.SendAsync(Assignments.Complete(1, tasks));
        var first = await session.HearAsync<AgentStatusReport>();
        // Counts containers, not calls: a container's start event can cause a second inspection 100 ms later.
        await Eventually.TrueAsync(
            () => _rig.Runtime.Calls.Where(call => call.StartsWith("inspect ", StringComparison.Ordinal)).Distinct().Count() == tasks.Length,
            "all tasks have started");
        await session.SendAsync(new StatusAck { Number = first.Number });

        var newest = first.Updates.ToDictionary(update => update.TaskId, update => update.Status.State);
        var reports = 0;
        while (newest.Values.Count(state => state == TaskState.Running) < tasks.Length)
        {
            var report = await session.HearAsync<AgentStatusReport>();
            reports++;
            foreach (var update in report.Updates)
                newest[update.TaskId] = update.Status.State;
            await session.SendAsync(new StatusAck { Number = report.Number });
        }
        Assert.That(reports, Is.LessThanOrEqualTo(3), "fifty tasks with five states each");
    }

    [Test]
    public async Task Heartbeats_use_the_period_that_the_manager_sets()
    {
        _manager.Settings = new SessionSettings { HeartbeatPeriod = TimeSpan.FromMilliseconds(50) };
        await ConnectAsync(); // the agent closes this one: its ping interval is too long for that period
        var session = await _manager.SessionAsync();

        for (var beats = 0; beats < 5; beats++)
            await session.HearAsync<AgentHeartbeat>();
    }

    [Test]
    public async Task A_lost_frame_makes_the_agent_reconnect()
    {
        var session = await ConnectAsync();
        await session.SendAsync(Assignments.Complete(4, Assignments.Of(1)));
        await session.SendAsync(Assignments.Change(4, Assignments.Of(2)));
        await session.HearAsync(Assignments.Id(2), TaskState.Running);

        await session.SendAsync(Assignments.Change(6, Assignments.Of(3)));

        await session.Ended.WaitAsync(TimeSpan.FromSeconds(20));
        var next = await _manager.SessionAsync();
        await next.SendAsync(Assignments.Complete(9, Assignments.Of(1), Assignments.Of(2), Assignments.Of(3)));
        await next.HearAsync(Assignments.Id(3), TaskState.Running);
        Assert.That(_rig.Runtime.CountOf("start"), Is.EqualTo(3));
    }

    [Test]
    public async Task An_incremental_set_without_a_complete_one_before_it_is_a_lost_frame()
    {
        var session = await ConnectAsync();

        await session.SendAsync(Assignments.Change(0, Assignments.Of(1)));

        await session.Ended.WaitAsync(TimeSpan.FromSeconds(20));
        Assert.That(_rig.Runtime.CountOf("prepare"), Is.Zero);
    }

    [Test]
    public async Task A_network_set_is_acknowledged_once_it_is_applied()
    {
        _rig.Network.IsQuick = false;
        var session = await ConnectAsync();
        Assert.That((await session.HearAsync<AgentHello>()).Description.Networking, Is.Not.Null);
        await session.SendAsync(new NetworkUpdate { Complete = true, ResultsIn = 1, Self = 3 });
        await session.SendAsync(new NetworkUpdate { AppliesTo = 1, ResultsIn = 2, Self = 3 });
        await Eventually.True("both are taken", () => _rig.Network.Taken.Count == 2);
        _rig.Network.Enforce();
        Assert.That((await session.HearAsync<NetworkAck>()).Number, Is.EqualTo(2));
    }

    [Test]
    public async Task An_out_of_sequence_network_set_makes_the_agent_reconnect()
    {
        var session = await ConnectAsync();
        await session.SendAsync(new NetworkUpdate { AppliesTo = 1, ResultsIn = 2 });
        await (await _manager.SessionAsync()).SendAsync(new NetworkUpdate { Complete = true, ResultsIn = 1 });
        await Eventually.True("the complete set is taken", () => _rig.Network.Taken.Count == 1);
        await session.Ended;
    }

    [Test]
    public async Task Without_a_network_set_the_agent_sends_description_changes_but_no_network_receipt()
    {
        var session = await ConnectAsync();
        await session.HearAsync<AgentHello>();
        _rig.Network.Enforce();
        _rig.Network.Description = new NodeNetworking { Error = "nft is missing" };
        var next = await session.HearAsync<AgentMessage>(message => message is not AgentStatusReport);
        Assert.That((next as AgentDescription)?.Description.Networking?.Error, Is.EqualTo("nft is missing"));
    }

    [Test]
    public async Task Tasks_keep_running_while_disconnected_and_exits_are_reported_later()
    {
        var session = await ConnectAsync();
        await session.SendAsync(Assignments.Complete(1, Assignments.Of(1), Assignments.Of(2)));
        await Eventually.TrueAsync(() => InspectedTasks() == 2, "both run");

        _manager.Refusal = 503;
        session.Abort();
        _rig.Runtime.Exit(Assignments.Id(1), 3);
        await Eventually.TrueAsync(() => _rig.Runtime.CountOf("inspect") >= 3, "the exit was seen");
        _manager.Refusal = null;

        var next = await _manager.SessionAsync();
        var status = await next.HearAsync(Assignments.Id(1), TaskState.Failed);
        Assert.That(status.Error, Is.EqualTo("task: non-zero exit (3)"));
        Assert.That(Running(), Is.EqualTo(1));
    }

    [Test]
    public async Task A_report_without_receipt_is_sent_again_in_the_next_session()
    {
        var session = await ConnectAsync();
        await session.SendAsync(Assignments.Complete(1, Assignments.Of()));
        await session.HearAsync<AgentStatusReport>();
        session.Abort();

        var next = await _manager.SessionAsync();

        await next.HearAsync(Assignments.Id(1), TaskState.Running);
    }

    [Test]
    public async Task A_new_session_renews_the_lease_at_once_but_starts_only_the_held_tasks_that_it_assigns()
    {
        var first = await ConnectAsync();
        await first.SendAsync(Assignments.Complete(1, Exclusive(1), Exclusive(2)));
        await first.HearAsync<AgentStatusReport>(report => report.Updates.IsEmpty);
        first.Abort();

        var next = await _manager.SessionAsync();
        var renewal = await next.HearAsync<AgentStatusReport>(report => report.Updates.IsEmpty);
        await next.SendAsync(new StatusAck { Number = renewal.Number });
        await next.SendAsync(Assignments.Complete(1, Exclusive(1) with { Desired = TaskState.Ready }, Exclusive(2)));

        await next.HearAsync(Assignments.Id(2), TaskState.Running);
        Assert.That(_rig.Runtime.CountOf("start"), Is.EqualTo(1));
    }

    [Test]
    public async Task A_held_task_starts_with_the_first_renewal_after_its_assignment()
    {
        var session = await ConnectAsync();

        await session.SendAsync(Assignments.Complete(1, Exclusive(1)));

        await session.HearAsync(Assignments.Id(1), TaskState.Running);
    }

    [Test]
    public async Task The_agent_fails_over_to_a_manager_from_the_session_settings()
    {
        var second = await _rig.AddManagerAsync();
        _manager.Settings = new SessionSettings { Managers = [_manager.Address, second.Address] };
        await ConnectAsync();
        var path = Path.Combine(_rig.DirectoryPath, "assignments");
        await Eventually.TrueAsync(() => File.Exists(path), "state was saved");
        await _manager.DisposeAsync();

        var session = await second.SessionAsync();

        await session.HearAsync<AgentHello>();
    }

    [Test]
    public async Task A_restarted_agent_adopts_its_tasks_and_reconnects()
    {
        _manager.Settings = new SessionSettings { Managers = [_manager.Address] };
        var session = await ConnectAsync();
        await session.SendAsync(Assignments.Complete(1, Assignments.Of(1), Assignments.Of(2)));
        await Eventually.TrueAsync(() => InspectedTasks() == 2, "both run");
        await _rig.StopAsync();
        Assert.That(Running(), Is.EqualTo(2), "stopping ends no task");
        _rig.Runtime.Exit(Assignments.Id(2), 9);

        _rig.Start();

        var next = await _manager.SessionAsync();
        await next.SendAsync(Assignments.Complete(5, Assignments.Of(1), Assignments.Of(2)));
        Assert.That(
            (await next.HearAsync(Assignments.Id(2), TaskState.Failed)).Error, Is.EqualTo("task: non-zero exit (9)"));
        Assert.That((_rig.Runtime.CountOf("prepare"), _rig.Runtime.CountOf("start")), Is.EqualTo((2, 2)));
    }

    [Test]
    public async Task The_file_of_assignments_is_for_its_owner_only()
    {
        var session = await ConnectAsync();
        await session.SendAsync(Assignments.Complete(1, Assignments.Of(1) with { RegistryAuth = "secret" }));
        var path = Path.Combine(_rig.DirectoryPath, "assignments");
        await Eventually.TrueAsync(() => File.Exists(path), "state was saved");

        Assert.That(File.GetUnixFileMode(path), Is.EqualTo(UnixFileMode.UserRead | UnixFileMode.UserWrite));
    }

    [Test]
    public async Task The_agent_connects_despite_a_corrupt_assignments_file()
    {
        await File.WriteAllBytesAsync(Path.Combine(_rig.DirectoryPath, "assignments"), [0xc1, 0xff]);

        await (await ConnectAsync()).HearAsync<AgentHello>();
    }

    [Test]
    public async Task A_stale_term_is_rejected_even_after_a_restart_but_a_new_incarnation_is_accepted()
    {
        _manager.Settings = new SessionSettings { Incarnation = 7, Term = 5 };
        var session = await ConnectAsync();
        await session.SendAsync(Assignments.Complete(1, Assignments.Of()));
        await session.HearAsync(Assignments.Id(1), TaskState.Running);

        _manager.Settings = new SessionSettings { Incarnation = 7, Term = 4 };
        session.Abort();
        var former = await _manager.SessionAsync();
        await former.Ended.WaitAsync(TimeSpan.FromSeconds(20));
        await _rig.StopAsync();
        _manager.Settings = new SessionSettings { Incarnation = 7, Term = 3 };
        _rig.Start(_manager.Address);
        var again = await NextAsync(later => later.Greeting.Term == 3);
        await again.Ended.WaitAsync(TimeSpan.FromSeconds(20));
        Assert.That(Running(), Is.EqualTo(1));

        _manager.Settings = new SessionSettings { Incarnation = 8, Term = 1 };
        var restored = await NextAsync(later => later.Greeting.Incarnation == 8);
        await restored.SendAsync(Assignments.Complete(1, Assignments.Of(desired: TaskState.Shutdown)));
        await restored.HearAsync(Assignments.Id(1), TaskState.Shutdown);
    }

    [Test]
    public async Task An_engine_outage_and_its_recovery_are_reported()
    {
        var session = await ConnectAsync();
        var isUnreachable = true;
        _rig.Runtime.Before = (_, _) => Volatile.Read(ref isUnreachable)
            ? throw new RuntimeException(RuntimeFailure.Unavailable, "the engine does not answer")
            : Task.CompletedTask;

        var away = await session.HearAsync<AgentDescription>();
        Assert.That(away.Description.RuntimeError, Is.EqualTo("the engine does not answer"));
        Assert.That(away.Description.EngineVersion, Is.EqualTo("1.0"), "what was known stays");
        Volatile.Write(ref isUnreachable, false);

        Assert.That((await session.HearAsync<AgentDescription>()).Description.RuntimeError, Is.Empty);
    }

    [Test]
    public async Task A_removed_node_is_notified_and_stops_its_tasks()
    {
        var session = await ConnectAsync();
        await session.SendAsync(Assignments.Complete(1, Assignments.Of()));
        await session.HearAsync(Assignments.Id(1), TaskState.Running);

        await session.SendAsync(new NodeRemoved());

        await _rig.Removed.Task.WaitAsync(TimeSpan.FromSeconds(20));
        await _rig.Agent.StopAllTasksAsync(CancellationToken.None).WaitAsync(TimeSpan.FromSeconds(20));
        Assert.That(_rig.Runtime.Containers, Is.Empty);
    }

    [Test]
    [Category("Slow")]
    public async Task A_manager_that_freezes_is_noticed_by_pings()
    {
        _manager.Settings = new SessionSettings { HeartbeatPeriod = TimeSpan.FromSeconds(1) };
        await using var relay = new Relay(_manager.Address);
        _rig.Start(relay.Address);
        var session = await _manager.SessionAsync();
        await session.HearAsync<AgentHeartbeat>();

        relay.Freeze();

        await Assert.ThatAsync(() => relay.AgentHungUp.WaitAsync(TimeSpan.FromSeconds(20)), Throws.Nothing);
    }

    [Test]
    [Category("Slow")]
    public async Task Heartbeats_continue_when_the_clock_is_set_back()
    {
        _manager.Settings = new SessionSettings { HeartbeatPeriod = TimeSpan.FromSeconds(1) };
        _rig.Start(_manager.Address);
        var session = await _manager.SessionAsync();
        await session.HearAsync<AgentHeartbeat>();

        _rig.Clock.Set(-TimeSpan.FromMinutes(30));

        await session.HearAsync<AgentHeartbeat>();
        await session.HearAsync<AgentHeartbeat>();
    }

    [Test]
    public async Task While_all_tasks_are_stopped_no_session_brings_them_back()
    {
        var session = await ConnectAsync();
        await session.SendAsync(Assignments.Complete(1, Assignments.Of()));
        await session.HearAsync(Assignments.Id(1), TaskState.Running);

        var stopping = _rig.Agent.StopAllTasksAsync(CancellationToken.None);
        await session.Ended.WaitAsync(TimeSpan.FromSeconds(20));
        await stopping.WaitAsync(TimeSpan.FromSeconds(20));

        Assert.That(_rig.Runtime.Containers, Is.Empty);
        _rig.Agent.ResumeSessions();
        var again = await _manager.SessionAsync();
        await again.SendAsync(Assignments.Complete(1, Assignments.Of()));
        await Eventually.TrueAsync(() => Running() == 1, "a node that stays runs its tasks again");
    }

    [Test]
    public async Task Tasks_are_reported_unready_before_a_leaving_node_stops_them()
    {
        var session = await ConnectAsync();
        await session.SendAsync(Assignments.Complete(1, Assignments.Networked()));
        Assert.That((await session.HearAsync(Assignments.Id(1), TaskState.Running)).Error, Is.Empty);

        var stopping = _rig.Agent.StopAllTasksAsync(CancellationToken.None);
        Assert.That(
            (await session.HearAsync(Assignments.Id(1), TaskState.Running)).Error, Is.EqualTo("its node is leaving the cluster"));
        await stopping.WaitAsync(TimeSpan.FromSeconds(20));

        _rig.Agent.ResumeSessions();
        var again = await _manager.SessionAsync();
        await again.SendAsync(Assignments.Complete(1, Assignments.Networked()));
        Assert.That((await again.HearAsync(Assignments.Id(1), TaskState.Running)).Error, Is.Empty);
    }

    private async Task<RunningManager> NextAsync(Func<RunningManager, bool> wanted)
    {
        while (true)
            if (await _manager.SessionAsync() is var session && wanted(session))
                return session;
    }

    private static Assignment Exclusive(int number) =>
        Assignments.Of(number) with { ServiceLabels = StringMap.Empty.Add(ServiceOptions.Exclusive.Label, "true") };

    private int Running() => _rig.Runtime.Containers.Count(container => container.State == ContainerState.Running);

    private async Task<RunningManager> ConnectAsync()
    {
        _rig.Start(_manager.Address);
        return await _manager.SessionAsync();
    }

    private int InspectedTasks() =>
        _rig.Runtime.Calls.Where(call => call.StartsWith("inspect ", StringComparison.Ordinal)).Distinct().Count();
}
