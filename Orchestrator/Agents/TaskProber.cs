using System.Net;
using Orchestrator.Model;
using Orchestrator.Model.Options;
using Orchestrator.Primitives;
using Orchestrator.Runtime;

namespace Orchestrator.Agents;

/// <summary>What a probe says of a task from now on.</summary>
/// <param name="Kind">readiness or liveness</param>
/// <param name="Why">why the answer is no; empty for a yes</param>
internal sealed record ProbeFinding(ProbeOptions Kind, string Why);

/// <summary>Asks one task again and again, while it runs, what its service's labels want to know.</summary>
/// <param name="found">is told when the answer has changed; from any thread</param>
internal sealed class TaskProber(AgentContext agent, Action<ProbeFinding> found) : IAsyncDisposable
{
    /// <summary>Of a task that starts, for what costs next to nothing.</summary>
    private static readonly TimeSpan QuickPause = TimeSpan.FromMilliseconds(200);
    private static readonly TimeSpan CommandPause = TimeSpan.FromSeconds(1);

    /// <summary>Before another reason for the same answer is told, doubled each time: some have the time of day in it.
    /// </summary>
    private static readonly TimeSpan ReasonPause = TimeSpan.FromSeconds(30);

    private readonly ProbeCall _call = new(agent.Runtime, agent.Clock);
    private CancellationTokenSource _stop = new();
    private Task _asking = Task.CompletedTask;
    private int _pid;

    /// <summary>Begins, goes on or ends as the container does.</summary>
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
        var (labels, ct) = (view.Task.Assignment.ServiceLabels, _stop.Token);
        _asking = Task.WhenAll(new[] { ServiceOptions.Readiness, ServiceOptions.Liveness }
            .Select(kind => kind.Read(labels) is { } probe
                ? Task.Run(() => AskAsync(kind, probe, running, AddressOf(view.Task), ct), ct)
                : Task.CompletedTask));
    }

    public async ValueTask DisposeAsync()
    {
        await EndAsync();
        _stop.Dispose();
    }

    private async Task EndAsync()
    {
        await _stop.CancelAsync();
        await _asking.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        _pid = 0;
    }

    private async Task AskAsync(
        ProbeOptions kind, TaskProbe probe, ContainerObservation container, IPAddress address, CancellationToken ct)
    {
        var course = new HealthCourse(probe.Times, container.StartedAt ?? agent.Now);
        var (said, saidAt, reasonPause, unasked) = ("", agent.Now, ReasonPause, 0);
        for (var isFirst = kind == ServiceOptions.Readiness; ; isFirst = false)
        {
            if (!isFirst)
                await LongWait.DelayAsync(PauseOf(kind, probe, course, agent.Now), agent.Clock, ct);
            var answer = await _call.AskAsync(probe, container, address, ct);
            if (answer.IsYes is not { } isYes)
            {
                // It may wait for ever, and somebody has to know; what was ready, or is alive, stays so.
                if (kind == ServiceOptions.Readiness && !course.HasSucceeded && ++unasked == probe.Times.Retries)
                    found(new ProbeFinding(kind, $"the probe could not be run: {answer.Why}"));
                continue;
            }
            var before = course.Health;
            course = course.After(isYes, agent.Now);
            var isNewReason = course.Health == ContainerHealth.Unhealthy && !isYes && answer.Why != said
                && agent.Now >= saidAt + reasonPause;
            if (course.Health == before && !isNewReason)
                continue;
            reasonPause = isNewReason ? reasonPause * 2 : ReasonPause;
            (said, saidAt) = (answer.Why, agent.Now);
            found(new ProbeFinding(kind, answer.Why));
        }
    }

    /// <summary>Whoever waits for a task that starts wants to know soon; later nothing is in a hurry.</summary>
    private static TimeSpan PauseOf(ProbeOptions kind, TaskProbe probe, HealthCourse course, DateTimeOffset now)
    {
        var isAwaited = kind == ServiceOptions.Readiness ? !course.HasSucceeded : course.IsInStartPeriod(now);
        if (!isAwaited)
            return probe.Times.Interval;
        var least = probe.Way == ProbeWay.Command ? CommandPause : QuickPause;
        var pause = (now - course.StartedAt) / 10;
        return pause < least ? Shorter(least, probe.Times.Interval) : Shorter(pause, probe.Times.Interval);
    }

    private static TimeSpan Shorter(TimeSpan one, TimeSpan other) => one < other ? one : other;

    private static IPAddress AddressOf(TaskRecord task) =>
        task.Assignment.Networks.FirstOrDefault(joined => joined.Address.Length > 0) is { } joined
            ? IPAddress.Parse(joined.Address)
            : IPAddress.Loopback;
}
