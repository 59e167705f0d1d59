using System.Net;
using Orchestrator.Core.Options;
using Orchestrator.NodeAgent.Runtime;
using Orchestrator.NodeAgent.Secrets;
using Orchestrator.NodeAgent.Tasks;

namespace Orchestrator.NodeAgent.Probes;

/// <summary>A change in a task's probe status.</summary>
/// <param name="Kind">readiness, liveness or role</param>
/// <param name="Why">why the probe fails; empty if it succeeds</param>
internal sealed record ProbeFinding(ProbeOptions Kind, string Why);

/// <summary>Runs the probes from the service's labels periodically, while a task is running.</summary>
/// <param name="found">called from any thread when a probe's status changes</param>
internal sealed class TaskProber(AgentContext agent, Action<ProbeFinding> found) : IAsyncDisposable
{
    /// <summary>The minimum interval of network probes, which are cheap, while a task is starting.</summary>
    private static readonly TimeSpan FastInterval = TimeSpan.FromMilliseconds(200);
    private static readonly TimeSpan CommandInterval = TimeSpan.FromSeconds(1);

    /// <summary>Replaces <see cref="FastInterval"/> while requests may wait for a scale-up from zero.</summary>
    private static readonly TimeSpan ActivationInterval = TimeSpan.FromMilliseconds(100);

    /// <summary>The delay before a changed failure reason is reported. Doubles: some contain timestamps.</summary>
    private static readonly TimeSpan ReasonDelay = TimeSpan.FromSeconds(30);

    private CancellationTokenSource _stop = new();
    private Task _probing = Task.CompletedTask;
    private int _pid;
    private bool _hasFollowed;

    /// <summary>Starts or stops probing to match the container's state.</summary>
    public async Task FollowAsync(TaskAndContainer view)
    {
        if (view.Seen is ContainerFinding.NotLooked
            or ContainerFinding.Seen { Container: { State: ContainerState.Running, Pid: 0 } })
            return;
        var running = view.Seen is ContainerFinding.Seen { Container: { State: ContainerState.Running } container }
            && !view.Task.Dropped && view.Task.Assignment.Desired < TaskState.Shutdown
            ? container
            : null;
        if (_pid == (running?.Pid ?? 0))
            return;
        await EndAsync();
        if (running is null)
            return;
        _pid = running.Pid;
        _stop.Dispose();
        _stop = new CancellationTokenSource();
        // After a daemon restart, the startup probe is skipped for a container that has already been ready.
        var hasStarted = !_hasFollowed
            && view.Task is ({ IsReady: true } or { Status.State: TaskState.Running, Unready.Length: > 0 });
        _hasFollowed = true;
        var ct = _stop.Token;
        if (view.Task.Assignment.ServiceLabels.Keys.Any(ProbeOptions.IsProbeLabel))
            _probing = Task.Run(() => ProbeAsync(view.Task, running, hasStarted, ct), ct);
    }

    public async ValueTask DisposeAsync()
    {
        await EndAsync();
        _stop.Dispose();
    }

    private async Task EndAsync()
    {
        await _stop.CancelAsync();
        await _probing.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        _pid = 0;
    }

    private async Task ProbeAsync(
        TaskRecord task, ContainerObservation container, bool hasStarted, CancellationToken ct)
    {
        var call = new ProbeCall(agent.Runtime, agent.Clock)
        {
            Expand = (args, token) => ProbedCommand.ExpandAsync(agent, task.Assignment, args, token),
            Hide = (output, token) => OutputRedaction.HideAsync(agent, task.Assignment, output, token),
        };
        var (labels, address) = (task.Assignment.ServiceLabels, AddressOf(task));
        var run = new ContainerRun(
            container.StartedAt ?? agent.Now, probe => call.AskAsync(probe, container, address, ct))
        {
            ActivationWindow =
                ActivationOptions.ScalesToZero(labels) ? ActivationOptions.HoldTimeout.Read(labels) : default,
        };
        if (!hasStarted && ServiceOptions.Startup.Read(labels) is { } startup)
        {
            if (!await AwaitStartupAsync(startup, run, ct))
                return;
            if (ServiceOptions.Readiness.Read(labels) is null)
                found(new ProbeFinding(ServiceOptions.Readiness, ""));
        }
        await Task.WhenAll(new[] { ServiceOptions.Readiness, ServiceOptions.Liveness }
            .Select(kind => kind.Read(labels) is { } probe ? PollAsync(kind, probe, run, ct) : Task.CompletedTask)
            .Append(ServiceOptions.Primary.Read(labels) is { } role
                ? FollowRoleAsync(role, run, ct)
                : Task.CompletedTask));
    }

    /// <summary>A probe that cannot be run counts as a failure: an unconfirmed primary must get no writes.</summary>
    private async Task FollowRoleAsync(TaskProbe probe, ContainerRun run, CancellationToken ct)
    {
        await AwaitInitialDelayAsync(probe, run, ct);
        var tracker = new HealthTracker(probe.Times, DateTimeOffset.MinValue);
        while (true)
        {
            var result = await run.Probe(probe);
            var before = tracker.Health;
            tracker = tracker.After(result.IsYes == true, agent.Now);
            if (tracker.Health != before)
                found(new ProbeFinding(ServiceOptions.Primary, result.Why));
            await LongWait.DelayAsync(probe.Times.Interval, agent.Clock, ct);
        }
    }

    /// <summary>Probes often, but counts only one failure per interval.</summary>
    /// <returns>false if the probe has failed</returns>
    private async Task<bool> AwaitStartupAsync(TaskProbe probe, ContainerRun run, CancellationToken ct)
    {
        await AwaitInitialDelayAsync(probe, run, ct);
        var (tracker, countedAt, notRun) = (new HealthTracker(probe.Times, run.StartedAt), agent.Now, 0);
        while (true)
        {
            var result = await run.Probe(probe);
            if (result.IsYes == true)
                return true;
            if (result.IsYes is null && ++notRun == probe.Times.Retries)
                found(new ProbeFinding(
                    ServiceOptions.Readiness, $"the startup probe could not be run: {result.Why}"));
            if (result.IsYes == false && agent.Now - countedAt >= probe.Times.Interval)
                (tracker, countedAt) = (tracker.After(false, agent.Now), agent.Now);
            if (tracker.Health == ContainerHealth.Unhealthy)
            {
                found(new ProbeFinding(ServiceOptions.Liveness, $"the startup probe did not succeed: {result.Why}"));
                return false;
            }
            var due = probe.Times.Interval - (agent.Now - countedAt);
            var pause = FastIntervalOf(probe, agent.Now - run.StartedAt, run.ActivationWindow);
            await LongWait.DelayAsync(due > TimeSpan.Zero ? Shorter(due, pause) : pause, agent.Clock, ct);
        }
    }

    private Task AwaitInitialDelayAsync(TaskProbe probe, ContainerRun run, CancellationToken ct)
    {
        var remaining = Shorter(probe.InitialDelay - (agent.Now - run.StartedAt), probe.InitialDelay);
        return remaining > TimeSpan.Zero ? LongWait.DelayAsync(remaining, agent.Clock, ct) : Task.CompletedTask;
    }

    /// <summary>Repeats a readiness or liveness probe. Reports changes of health and of the failure reason.</summary>
    private async Task PollAsync(ProbeOptions kind, TaskProbe probe, ContainerRun run, CancellationToken ct)
    {
        await AwaitInitialDelayAsync(probe, run, ct);
        var tracker = new HealthTracker(probe.Times, run.StartedAt) { RequiredSuccesses = probe.Successes };
        var (reported, reportedAt, reasonDelay, notRun) = ("", agent.Now, ReasonDelay, 0);
        for (var isFirst = kind == ServiceOptions.Readiness; ; isFirst = false)
        {
            if (!isFirst)
                await LongWait.DelayAsync(IntervalOf(kind, probe, tracker, run, agent.Now), agent.Clock, ct);
            var result = await run.Probe(probe);
            if (result.IsYes is not { } isSuccess)
            {
                // Report why the task does not become ready. A task that is ready or live keeps its status.
                if (kind == ServiceOptions.Readiness && !tracker.HasSucceeded && ++notRun == probe.Times.Retries)
                    found(new ProbeFinding(kind, $"the probe could not be run: {result.Why}"));
                continue;
            }
            var before = tracker.Health;
            tracker = tracker.After(isSuccess, agent.Now);
            var isNewReason = tracker.Health == ContainerHealth.Unhealthy && !isSuccess && result.Why != reported
                && agent.Now >= reportedAt + reasonDelay;
            if (tracker.Health == before && !isNewReason)
                continue;
            reasonDelay = isNewReason ? reasonDelay * 2 : ReasonDelay;
            (reported, reportedAt) = (result.Why, agent.Now);
            found(new ProbeFinding(kind, result.Why));
        }
    }

    /// <summary>Probes a starting task more often, so that its readiness is detected early.</summary>
    private static TimeSpan IntervalOf(
        ProbeOptions kind, TaskProbe probe, HealthTracker tracker, ContainerRun run, DateTimeOffset now)
    {
        var isAwaited = kind == ServiceOptions.Readiness ? !tracker.HasSucceeded : tracker.IsInStartPeriod(now);
        return isAwaited && tracker.Successes == 0
            ? FastIntervalOf(probe, now - run.StartedAt, run.ActivationWindow)
            : probe.Times.Interval;
    }

    internal static TimeSpan FastIntervalOf(TaskProbe probe, TimeSpan age, TimeSpan urgency)
    {
        var isCommand = probe.Way is ProbeKind.Command or ProbeKind.Exec;
        if (age < urgency)
            return Shorter(isCommand ? CommandInterval : ActivationInterval, probe.Times.Interval);
        var minimum = isCommand ? CommandInterval : FastInterval;
        return Shorter(age / 10 < minimum ? minimum : age / 10, probe.Times.Interval);
    }

    private static TimeSpan Shorter(TimeSpan a, TimeSpan b) => a < b ? a : b;

    private static IPAddress AddressOf(TaskRecord task) =>
        task.Assignment.Networks.FirstOrDefault(joined => joined.Address.Length > 0) is { } joined
            ? IPAddress.Parse(joined.Address)
            : IPAddress.Loopback;

    private sealed record ContainerRun(DateTimeOffset StartedAt, Func<TaskProbe, Task<ProbeResult>> Probe)
    {
        /// <summary>For this time after the start, requests may be waiting for a scale-up from zero.</summary>
        public TimeSpan ActivationWindow { get; init; }
    }
}
