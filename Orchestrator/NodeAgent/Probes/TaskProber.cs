using System.Net;
using Orchestrator.Core.Options;
using Orchestrator.NodeAgent.Runtime;
using Orchestrator.NodeAgent.Secrets;
using Orchestrator.NodeAgent.Tasks;
using static Orchestrator.Core.Primitives.TimeSpans;

namespace Orchestrator.NodeAgent.Probes;

/// <param name="Kind">readiness, liveness, or the role probe, which succeeds only on the primary replica</param>
/// <param name="Reason">why the probe fails; empty if it succeeds</param>
internal sealed record ProbeChange(ProbeOptions Kind, string Reason)
{
    public bool IsSuccess => Reason.Length == 0;
}

/// <summary>Runs the probes from the service's labels periodically, while a task is running.</summary>
/// <param name="report">called from any thread when a probe's status changes</param>
/// <param name="pod">for the probes of a sidecar, the whole task</param>
internal sealed class TaskProber(AgentContext agent, Action<ProbeChange> report, Assignment? pod = null)
    : IAsyncDisposable
{
    /// <summary>The minimum interval of network probes, which are cheap, while a task is starting.</summary>
    private static readonly TimeSpan FastInterval = TimeSpan.FromMilliseconds(200);
    private static readonly TimeSpan CommandInterval = TimeSpan.FromSeconds(1);

    /// <summary>Replaces <see cref="FastInterval"/> while requests may wait for a scale-up from zero.</summary>
    private static readonly TimeSpan ActivationInterval = TimeSpan.FromMilliseconds(100);

    /// <summary>The delay before a changed failure reason is reported. A reason that holds a timestamp changes with
    /// every probe, so the delay doubles after each such report.</summary>
    private static readonly TimeSpan ReasonDelay = TimeSpan.FromSeconds(30);

    private CancellationTokenSource _stop = new();
    private Task _probing = Task.CompletedTask;
    private int _pid;
    private bool _hasProbed;

    public async Task SyncAsync(TaskAndContainer view)
    {
        if (view.Observed is InspectResult.NotInspected
            or InspectResult.Present { Container: { State: ContainerState.Running, Pid: 0 } })
            return; // without a process id, a restart cannot be detected
        var running = ContainerToProbe(view);
        if (_pid == (running?.Pid ?? 0))
            return;
        await StopAsync();
        if (running is null)
            return;
        _pid = running.Pid;
        _stop.Dispose();
        _stop = new CancellationTokenSource();
        // After a daemon restart, the startup probe is skipped for a container that has already been ready. A running
        // task with a readiness error was ready once, or it would still be starting.
        var wasReady = !_hasProbed
            && view.Task is ({ IsReady: true } or { Status.State: TaskState.Running, ReadinessError.Length: > 0 });
        _hasProbed = true;
        var ct = _stop.Token;
        if (view.Task.Assignment.ServiceLabels.Keys.Any(ProbeOptions.IsProbeLabel))
            _probing = Task.Run(() => ProbeAsync(view.Task, running, wasReady, ct), ct);
    }

    public async ValueTask DisposeAsync()
    {
        await StopAsync();
        _stop.Dispose();
    }

    private static ContainerObservation? ContainerToProbe(TaskAndContainer view) =>
        view.Observed is InspectResult.Present { Container: { State: ContainerState.Running } container }
        && !view.Task.IsDeleted && view.Task.Assignment.Desired < TaskState.Shutdown
            ? container
            : null;

    private async Task StopAsync()
    {
        await _stop.CancelAndWaitAsync(_probing);
        _pid = 0;
    }

    private async Task ProbeAsync(
        TaskRecord task, ContainerObservation container, bool wasReady, CancellationToken ct)
    {
        var runner = new ProbeRunner(agent.Runtime, agent.Clock)
        {
            Expand = (args, token) => ProbedCommand.ExpandAsync(agent, task.Assignment, args, token),
            Redact = (output, token) => QuotedOutput.RedactAsync(agent, pod ?? task.Assignment, output, token),
        };
        var (labels, address) = (task.Assignment.ServiceLabels, AddressOf(task));
        var activationWindow =
            ActivationOptions.ScalesToZero(labels) ? ActivationOptions.HoldTimeout.Read(labels) : default;
        var run = new ContainerRun(
            container.StartedAt ?? agent.Now, activationWindow,
            probe => runner.ProbeAsync(probe, container, address, ct));
        if (!wasReady && ServiceOptions.Startup.Read(labels) is { } startup)
        {
            if (!await PollStartupAsync(startup, run, ct))
                return;
            if (ServiceOptions.Readiness.Read(labels) is null)
                report(new ProbeChange(ServiceOptions.Readiness, "")); // the startup probe alone decides readiness
        }
        var roleLoop =
            ServiceOptions.Primary.Read(labels) is { } role ? PollRoleAsync(role, run, ct) : Task.CompletedTask;
        await Task.WhenAll(PollIfSetAsync(ServiceOptions.Readiness), PollIfSetAsync(ServiceOptions.Liveness), roleLoop);

        Task PollIfSetAsync(ProbeOptions kind) =>
            kind.Read(labels) is { } probe ? PollAsync(kind, probe, run, ct) : Task.CompletedTask;
    }

    /// <summary>A probe that cannot run counts as a failure, so that an unconfirmed primary gets no writes.</summary>
    private async Task PollRoleAsync(TaskProbe probe, ContainerRun run, CancellationToken ct)
    {
        await AwaitInitialDelayAsync(probe, run, ct);
        var tracker = new HealthTracker(probe.Timing, DateTimeOffset.MinValue);
        while (true)
        {
            var result = await run.Probe(probe);
            var before = tracker.Health;
            tracker = tracker.After(result.IsSuccess == true, agent.Now);
            if (tracker.Health != before)
                report(new ProbeChange(ServiceOptions.Primary, result.Reason));
            await LongDelay.DelayAsync(probe.Timing.Interval, agent.Clock, ct);
        }
    }

    /// <summary>Probes often, but counts only one failure per interval.</summary>
    /// <returns>false if the probe has failed, which is reported as a liveness failure, as in Kubernetes</returns>
    private async Task<bool> PollStartupAsync(TaskProbe probe, ContainerRun run, CancellationToken ct)
    {
        await AwaitInitialDelayAsync(probe, run, ct);
        var (tracker, lastCountedAt, unrunnableCount) = (new HealthTracker(probe.Timing, run.StartedAt), agent.Now, 0);
        while (true)
        {
            var result = await run.Probe(probe);
            if (result.IsSuccess == true)
                return true;
            if (result.IsSuccess is null && ++unrunnableCount == probe.Timing.Retries)
                report(new ProbeChange(
                    ServiceOptions.Readiness, $"the startup probe could not be run: {result.Reason}"));
            if (result.IsSuccess == false && agent.Now - lastCountedAt >= probe.Timing.Interval)
                (tracker, lastCountedAt) = (tracker.After(false, agent.Now), agent.Now);
            if (tracker.Health == ContainerHealth.Unhealthy)
            {
                report(new ProbeChange(ServiceOptions.Liveness, $"the startup probe did not succeed: {result.Reason}"));
                return false;
            }
            var due = probe.Timing.Interval - (agent.Now - lastCountedAt);
            var pause = FastIntervalOf(probe, agent.Now - run.StartedAt, run.ActivationWindow);
            await LongDelay.DelayAsync(due > TimeSpan.Zero ? Min(due, pause) : pause, agent.Clock, ct);
        }
    }

    private Task AwaitInitialDelayAsync(TaskProbe probe, ContainerRun run, CancellationToken ct)
    {
        var remaining = Min(probe.InitialDelay - (agent.Now - run.StartedAt), probe.InitialDelay);
        return remaining > TimeSpan.Zero ? LongDelay.DelayAsync(remaining, agent.Clock, ct) : Task.CompletedTask;
    }

    /// <summary>Repeats a readiness or liveness probe. Reports changes of health and of the failure reason.</summary>
    private async Task PollAsync(ProbeOptions kind, TaskProbe probe, ContainerRun run, CancellationToken ct)
    {
        await AwaitInitialDelayAsync(probe, run, ct);
        var tracker = new HealthTracker(probe.Timing, run.StartedAt) { RequiredSuccesses = probe.Successes };
        var (last, unrunnableCount) = (new LastReport("", agent.Now, ReasonDelay), 0);
        var isReadiness = kind == ServiceOptions.Readiness;
        for (var skipsDelay = isReadiness; ; skipsDelay = false)
        {
            if (!skipsDelay)
                await LongDelay.DelayAsync(IntervalOf(kind, probe, tracker, run, agent.Now), agent.Clock, ct);
            var result = await run.Probe(probe);
            if (result.IsSuccess is not { } isSuccess) // the probe could not be run
            {
                // Report why the task does not become ready. A task that is ready or live keeps its status.
                if (isReadiness && !tracker.HasSucceeded && ++unrunnableCount == probe.Timing.Retries)
                    report(new ProbeChange(kind, $"the probe could not be run: {result.Reason}"));
                continue;
            }
            var before = tracker.Health;
            tracker = tracker.After(isSuccess, agent.Now);
            var isNewReason =
                tracker.Health == ContainerHealth.Unhealthy && !isSuccess && last.IsOutdated(result.Reason, agent.Now);
            if (tracker.Health == before && !isNewReason)
                continue;
            last = new LastReport(result.Reason, agent.Now, isNewReason ? last.Delay * 2 : ReasonDelay);
            report(new ProbeChange(kind, result.Reason));
        }
    }

    /// <summary>Probes a starting task more often, so that its readiness is detected early.</summary>
    private static TimeSpan IntervalOf(
        ProbeOptions kind, TaskProbe probe, HealthTracker tracker, ContainerRun run, DateTimeOffset now)
    {
        var isStarting = kind == ServiceOptions.Readiness ? !tracker.HasSucceeded : tracker.IsInStartPeriod(now);
        return isStarting && tracker.Successes == 0
            ? FastIntervalOf(probe, now - run.StartedAt, run.ActivationWindow)
            : probe.Timing.Interval;
    }

    internal static TimeSpan FastIntervalOf(TaskProbe probe, TimeSpan age, TimeSpan activationWindow)
    {
        var isCommand = probe.Kind is ProbeKind.Command or ProbeKind.Exec;
        if (age < activationWindow)
            return Min(isCommand ? CommandInterval : ActivationInterval, probe.Timing.Interval);
        var minimum = isCommand ? CommandInterval : FastInterval;
        return Min(Max(age / 10, minimum), probe.Timing.Interval); // backs off during a slow start
    }

    private static IPAddress AddressOf(TaskRecord task) =>
        task.Assignment.Networks.FirstOrDefault(joined => joined.Address.Length > 0) is { } joined
            ? IPAddress.Parse(joined.Address)
            : IPAddress.Loopback;

    private sealed record LastReport(string Text, DateTimeOffset At, TimeSpan Delay)
    {
        public bool IsOutdated(string text, DateTimeOffset now) => text != Text && now >= At + Delay;
    }

    /// <param name="ActivationWindow">for this time after the start, requests may await a scale-up from zero</param>
    private sealed record ContainerRun(
        DateTimeOffset StartedAt, TimeSpan ActivationWindow, Func<TaskProbe, Task<ProbeResult>> Probe);
}
