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
    private static readonly TimeSpan QuickPause = TimeSpan.FromMilliseconds(200);
    private static readonly TimeSpan CommandPause = TimeSpan.FromSeconds(1);

    /// <summary>Replaces <see cref="QuickPause"/> while requests may be held for the task.</summary>
    private static readonly TimeSpan ActivationPause = TimeSpan.FromMilliseconds(100);

    /// <summary>The delay before a changed failure reason is reported. Doubles: some contain timestamps.</summary>
    private static readonly TimeSpan ReasonPause = TimeSpan.FromSeconds(30);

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
        // After a restart of the daemon, a container that has been ready does not face its startup probe again.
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
            Expand = (words, token) => ProbedCommand.ExpandAsync(agent, task.Assignment, words, token),
            Hide = (output, token) => OutputRedaction.HideAsync(agent, task.Assignment, output, token),
        };
        var (labels, address) = (task.Assignment.ServiceLabels, AddressOf(task));
        var subject = new Subject(
            container.StartedAt ?? agent.Now, probe => call.AskAsync(probe, container, address, ct))
        {
            Urgency = ActivationOptions.ScalesToZero(labels) ? ActivationOptions.HoldTimeout.Read(labels) : default,
        };
        if (!hasStarted && ServiceOptions.Startup.Read(labels) is { } startup)
        {
            if (!await AwaitStartupAsync(startup, subject, ct))
                return;
            if (ServiceOptions.Readiness.Read(labels) is null)
                found(new ProbeFinding(ServiceOptions.Readiness, ""));
        }
        await Task.WhenAll(new[] { ServiceOptions.Readiness, ServiceOptions.Liveness }
            .Select(kind => kind.Read(labels) is { } probe ? AskAsync(kind, probe, subject, ct) : Task.CompletedTask)
            .Append(ServiceOptions.Primary.Read(labels) is { } role
                ? FollowRoleAsync(role, subject, ct)
                : Task.CompletedTask));
    }

    /// <summary>A probe that cannot be run counts as a failure: an unconfirmed primary must get no writes.</summary>
    private async Task FollowRoleAsync(TaskProbe probe, Subject subject, CancellationToken ct)
    {
        await AwaitInitialDelayAsync(probe, subject, ct);
        var course = new HealthTracker(probe.Times, DateTimeOffset.MinValue);
        while (true)
        {
            var answer = await subject.Ask(probe);
            var before = course.Health;
            course = course.After(answer.IsYes == true, agent.Now);
            if (course.Health != before)
                found(new ProbeFinding(ServiceOptions.Primary, answer.Why));
            await LongWait.DelayAsync(probe.Times.Interval, agent.Clock, ct);
        }
    }

    /// <summary>It probes often, but counts only one failure per interval.</summary>
    /// <returns>false if the probe has failed</returns>
    private async Task<bool> AwaitStartupAsync(TaskProbe probe, Subject subject, CancellationToken ct)
    {
        await AwaitInitialDelayAsync(probe, subject, ct);
        var (course, countedAt, notRun) = (new HealthTracker(probe.Times, subject.StartedAt), agent.Now, 0);
        while (true)
        {
            var answer = await subject.Ask(probe);
            if (answer.IsYes == true)
                return true;
            if (answer.IsYes is null && ++notRun == probe.Times.Retries)
                found(new ProbeFinding(ServiceOptions.Readiness, $"the startup probe could not be run: {answer.Why}"));
            if (answer.IsYes == false && agent.Now - countedAt >= probe.Times.Interval)
                (course, countedAt) = (course.After(false, agent.Now), agent.Now);
            if (course.Health == ContainerHealth.Unhealthy)
            {
                found(new ProbeFinding(ServiceOptions.Liveness, $"the startup probe did not succeed: {answer.Why}"));
                return false;
            }
            var due = probe.Times.Interval - (agent.Now - countedAt);
            var pause = QuickPauseOf(probe, agent.Now - subject.StartedAt, subject.Urgency);
            await LongWait.DelayAsync(due > TimeSpan.Zero ? Shorter(due, pause) : pause, agent.Clock, ct);
        }
    }

    private Task AwaitInitialDelayAsync(TaskProbe probe, Subject subject, CancellationToken ct) =>
        Shorter(probe.InitialDelay - (agent.Now - subject.StartedAt), probe.InitialDelay) is var rest
        && rest > TimeSpan.Zero
            ? LongWait.DelayAsync(rest, agent.Clock, ct)
            : Task.CompletedTask;

    private async Task AskAsync(ProbeOptions kind, TaskProbe probe, Subject subject, CancellationToken ct)
    {
        await AwaitInitialDelayAsync(probe, subject, ct);
        var course = new HealthTracker(probe.Times, subject.StartedAt) { RequiredSuccesses = probe.Successes };
        var (reported, reportedAt, reasonPause, notRun) = ("", agent.Now, ReasonPause, 0);
        for (var isFirst = kind == ServiceOptions.Readiness; ; isFirst = false)
        {
            if (!isFirst)
                await LongWait.DelayAsync(PauseOf(kind, probe, course, subject, agent.Now), agent.Clock, ct);
            var answer = await subject.Ask(probe);
            if (answer.IsYes is not { } isSuccess)
            {
                // Report why the task does not become ready. A task that is ready or live keeps its status.
                if (kind == ServiceOptions.Readiness && !course.HasSucceeded && ++notRun == probe.Times.Retries)
                    found(new ProbeFinding(kind, $"the probe could not be run: {answer.Why}"));
                continue;
            }
            var before = course.Health;
            course = course.After(isSuccess, agent.Now);
            var isNewReason = course.Health == ContainerHealth.Unhealthy && !isSuccess && answer.Why != reported
                && agent.Now >= reportedAt + reasonPause;
            if (course.Health == before && !isNewReason)
                continue;
            reasonPause = isNewReason ? reasonPause * 2 : ReasonPause;
            (reported, reportedAt) = (answer.Why, agent.Now);
            found(new ProbeFinding(kind, answer.Why));
        }
    }

    /// <summary>Probes a starting task more often, so that its readiness is detected early.</summary>
    private static TimeSpan PauseOf(
        ProbeOptions kind, TaskProbe probe, HealthTracker course, Subject subject, DateTimeOffset now)
    {
        var isAwaited = kind == ServiceOptions.Readiness ? !course.HasSucceeded : course.IsInStartPeriod(now);
        return isAwaited && course.Successes == 0
            ? QuickPauseOf(probe, now - subject.StartedAt, subject.Urgency)
            : probe.Times.Interval;
    }

    internal static TimeSpan QuickPauseOf(TaskProbe probe, TimeSpan age, TimeSpan urgency)
    {
        var isCommand = probe.Way is ProbeWay.Command or ProbeWay.Exec;
        if (age < urgency)
            return Shorter(isCommand ? CommandPause : ActivationPause, probe.Times.Interval);
        var least = isCommand ? CommandPause : QuickPause;
        return Shorter(age / 10 < least ? least : age / 10, probe.Times.Interval);
    }

    private static TimeSpan Shorter(TimeSpan one, TimeSpan other) => one < other ? one : other;

    private static IPAddress AddressOf(TaskRecord task) =>
        task.Assignment.Networks.FirstOrDefault(joined => joined.Address.Length > 0) is { } joined
            ? IPAddress.Parse(joined.Address)
            : IPAddress.Loopback;

    /// <summary>One run of a container.</summary>
    private sealed record Subject(DateTimeOffset StartedAt, Func<TaskProbe, Task<ProbeResult>> Ask)
    {
        /// <summary>For this time after the start, held requests may be waiting for the task.</summary>
        public TimeSpan Urgency { get; init; }
    }
}
