using System.Threading.Channels;
using Orchestrator.Tests.Support.Sessions;

namespace Orchestrator.Tests.Benchmarks.Sessions;

/// <summary>
/// An agent without a runtime, on its own TLS connection. It immediately reports each task in its desired state and
/// skips intermediate states. Like a real agent, it sends heartbeats and usage, keeps one status report in flight
/// while the next accumulates, and confirms its statuses on request.
/// </summary>
internal sealed class SimulatedAgent : IAsyncDisposable
{
    private readonly CancellationTokenSource _stop = new();
    private readonly Channel<AgentMessage> _outgoing = Channel.CreateUnbounded<AgentMessage>();
    private readonly ScriptedAgent _session;
    private readonly Action<NetworkUpdate>? _onNetworkSet;
    private readonly Task _loops;

    private readonly Lock _gate = new();
    private readonly List<TaskId> _running = [];
    private readonly Dictionary<TaskId, TaskStatusUpdate> _waiting = [];
    private readonly Dictionary<TaskId, ServiceId> _services = [];
    private readonly Random _random;
    private long _usageTicks;
    private long _samples;
    private ulong _sent;
    private int _inFlight;
    private int _next;
    private long _confirmed;

    /// <summary>The report whose acknowledgement makes the requested confirmation due.</summary>
    private ulong? _confirmsAfter;

    private SimulatedAgent(ScriptedAgent session, Action<NetworkUpdate>? onNetworkSet, string hostname)
    {
        (_session, _onNetworkSet) = (session, onNetworkSet);
        (_random, _usageTicks) = (new Random((int)StableHash.Of(hostname)), session.Settings.UsagePeriod.Ticks);
        Ended = ListenAsync(_stop.Token);
        _loops = Task.WhenAll(Ended, SendLoopAsync(_stop.Token), HeartbeatAsync(_stop.Token), SampleAsync(_stop.Token));
    }

    /// <summary>Completes when the manager ends the session. Unlike a real agent, it does not reconnect.</summary>
    public Task Ended { get; }

    /// <summary>Statuses that the managers have on disk.</summary>
    public long Confirmed => Interlocked.Read(ref _confirmed);

    /// <summary>The number of reported task samples. An older leader requests none.</summary>
    public long Samples => Interlocked.Read(ref _samples);

    /// <summary>Completes when the manager has sent the first set of tasks: the node is ready.</summary>
    /// <param name="onNetworkSet">receives each network set; the agent acknowledges the set immediately</param>
    public static async Task<SimulatedAgent> ConnectAsync(
        HttpClient client, NodeDescription description, Action<NetworkUpdate>? onNetworkSet, CancellationToken ct)
    {
        var session = await ScriptedAgent.OpenAsync(client, ct);
        await session.SayAsync(new AgentHello { Description = description, ConfirmsStatuses = true }, ct);
        while (await session.ReceiveAnyAsync(ct) is NetworkUpdate)
        {
            // The receipt for the next network set also acknowledges this one.
        }
        return new SimulatedAgent(session, onNetworkSet, description.Hostname);
    }

    /// <summary>Reports a new status for one running task, round-robin.</summary>
    /// <param name="message">must differ from the previous message</param>
    public void ReportNewStatus(string message)
    {
        lock (_gate)
        {
            if (_running.Count == 0)
                return;
            _next = (_next + 1) % _running.Count;
            QueueStatus(_running[_next], TaskState.Running, message);
            Report();
        }
    }

    public async ValueTask DisposeAsync()
    {
        await _stop.CancelAsync();
        await _loops.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        await _session.DisposeAsync();
        _stop.Dispose();
    }

    private async Task ListenAsync(CancellationToken ct)
    {
        while (true)
        {
            switch (await _session.ReceiveAsync<ManagerMessage>(ct))
            {
                case AssignmentSet set:
                    Follow(set);
                    break;
                case NetworkUpdate set:
                    _onNetworkSet?.Invoke(set);
                    _outgoing.Writer.TryWrite(new NetworkAck { Number = set.ResultsIn });
                    break;
                case SessionSettings settings:
                    Interlocked.Exchange(ref _usageTicks, settings.UsagePeriod.Ticks);
                    break;
                case StatusRequest:
                    RequestConfirmation();
                    break;
                case StatusAck receipt:
                    Confirm(receipt.Number);
                    break;
            }
        }
    }

    private void Follow(AssignmentSet set)
    {
        lock (_gate)
        {
            foreach (var task in set.Put)
            {
                if (task.Desired > TaskState.Complete)
                    _running.Remove(task.TaskId);
                else if (task.Desired > TaskState.Ready)
                    _running.Add(task.TaskId);
                _services[task.TaskId] = task.ServiceId;
                QueueStatus(task.TaskId, task.Desired switch
                {
                    <= TaskState.Ready => TaskState.Ready,
                    <= TaskState.Complete => TaskState.Running,
                    _ => TaskState.Shutdown,
                }, "as wanted");
            }
            foreach (var task in set.Removed)
            {
                _running.Remove(task);
                _services.Remove(task);
            }
            Report();
        }
    }

    private void Confirm(ulong number)
    {
        lock (_gate)
        {
            if (number < _sent)
                return;
            Interlocked.Add(ref _confirmed, _inFlight);
            _inFlight = 0;
            if (number >= _confirmsAfter)
            {
                _confirmsAfter = null;
                _outgoing.Writer.TryWrite(new StatusConfirmation());
            }
            Report();
        }
    }

    private void RequestConfirmation()
    {
        lock (_gate)
        {
            if (_inFlight == 0)
                _outgoing.Writer.TryWrite(new StatusConfirmation());
            else
                _confirmsAfter = _waiting.Count == 0 ? _sent : _sent + 1;
        }
    }

    private void QueueStatus(TaskId task, TaskState state, string message) => _waiting[task] = new TaskStatusUpdate
    {
        TaskId = task,
        Status = new Core.Model.TaskStatus
        {
            State = state,
            Timestamp = TimeProvider.System.GetUtcNow(),
            Message = message,
            Container = new ContainerStatus { ContainerId = $"{task}{task}", Pid = state == TaskState.Running ? 1 : 0 },
        },
    };

    private void Report()
    {
        if (_inFlight > 0 || _waiting.Count == 0)
            return;
        _inFlight = _waiting.Count;
        _outgoing.Writer.TryWrite(new AgentStatusReport { Number = ++_sent, Updates = [.. _waiting.Values] });
        _waiting.Clear();
    }

    private async Task SendLoopAsync(CancellationToken ct)
    {
        await foreach (var message in _outgoing.Reader.ReadAllAsync(ct))
            await _session.SayAsync(message, ct);
    }

    private async Task SampleAsync(CancellationToken ct)
    {
        for (var before = TimeSpan.Zero; TimeSpan.FromTicks(Interlocked.Read(ref _usageTicks)) is { Ticks: > 0 } period; before = period)
        {
            using var timer = new PeriodicTimer(period == before ? period : period * (0.01 + _random.NextDouble()));
            await timer.WaitForNextTickAsync(ct);
            _outgoing.Writer.TryWrite(Usage(period));
        }
    }

    /// <summary>Varying numbers for every task, and requests for up to ten services.</summary>
    private UsageReport Usage(TimeSpan period)
    {
        lock (_gate)
        {
            Interlocked.Add(ref _samples, _running.Count);
            return new UsageReport
            {
                Host = Rates(_running.Count + 1),
                Tasks =
                [
                    .. _running.Select(task => new TaskSample { TaskId = task, ServiceId = _services[task], Rates = Rates(1), Window = period }),
                ],
                Requests =
                [
                    .. _services.Values.Distinct().Take(10)
                        .Select(service => new RequestSample { ServiceId = service, PerSecond = 50 * _random.NextDouble(), InFlight = 1 }),
                ],
            };
        }

        UsageRates Rates(int tasks) => new(
            tasks * _random.NextDouble() / 2, tasks * (200e6 + _random.Next(1 << 24)), tasks * 1e5 * _random.NextDouble(),
            tasks * 1e6 * _random.NextDouble());
    }

    private async Task HeartbeatAsync(CancellationToken ct)
    {
        using var beat = new PeriodicTimer(_session.Settings.HeartbeatPeriod);
        while (await beat.WaitForNextTickAsync(ct))
            _outgoing.Writer.TryWrite(new AgentHeartbeat());
    }
}
