using System.Threading.Channels;
using Orchestrator.Tests.Support.Sessions;

namespace Orchestrator.Tests.Benchmarks.Sessions;

/// <summary>
/// An agent without a runtime, over a connection with TLS of its own: it says of each task at once that it is what the
/// managers want. As a real one it sends heartbeats and usage, and has one report under way while the next one gathers; states that a
/// task only passes through are not told.
/// </summary>
internal sealed class SimulatedAgent : IAsyncDisposable
{
    private readonly CancellationTokenSource _stop = new();
    private readonly Channel<AgentMessage> _said = Channel.CreateUnbounded<AgentMessage>();
    private readonly ScriptedAgent _session;
    private readonly Action<NetworkSet>? _told;
    private readonly Task _loops;

    private readonly Lock _gate = new();
    private readonly List<TaskId> _running = [];
    private readonly Dictionary<TaskId, TaskStatusUpdate> _waiting = [];
    private readonly Dictionary<TaskId, ServiceId> _services = [];
    private readonly Random _random;
    private long _usageTicks;
    private long _samples;
    private ulong _sent;
    private int _underWay;
    private int _next;
    private long _confirmed;

    private SimulatedAgent(ScriptedAgent session, Action<NetworkSet>? told, string hostname)
    {
        (_session, _told) = (session, told);
        (_random, _usageTicks) = (new Random((int)StableHash.Of(hostname)), session.Settings.UsagePeriod.Ticks);
        Ended = ListenAsync(_stop.Token);
        _loops = Task.WhenAll(Ended, SpeakAsync(_stop.Token), BeatAsync(_stop.Token), SampleAsync(_stop.Token));
    }

    /// <summary>Unlike a real one it opens no other session when the manager has ended this one.</summary>
    public Task Ended { get; }

    /// <summary>Statuses that the managers have on disk.</summary>
    public long Confirmed => Interlocked.Read(ref _confirmed);

    /// <summary>Task samples that it has reported. An older leader asks for none.</summary>
    public long Samples => Interlocked.Read(ref _samples);

    /// <summary>Completes when the manager has sent the first set of tasks: the node is ready.</summary>
    /// <param name="told">takes what it is told of networks, and that is in force at once</param>
    public static async Task<SimulatedAgent> ConnectAsync(
        HttpClient client, NodeDescription description, Action<NetworkSet>? told, CancellationToken ct)
    {
        var session = await ScriptedAgent.OpenAsync(client, ct);
        await session.SayAsync(new AgentHello { Description = description }, ct);
        while (await session.ReceiveAnyAsync(ct) is NetworkSet)
        {
            // The receipt of the next one counts for it too.
        }
        return new SimulatedAgent(session, told, description.Hostname);
    }

    /// <summary>Has something new to say of one of its running tasks, of each in turn.</summary>
    /// <param name="message">another one than the last time</param>
    public void TellNews(string message)
    {
        lock (_gate)
        {
            if (_running.Count == 0)
                return;
            _next = (_next + 1) % _running.Count;
            Say(_running[_next], TaskState.Running, message);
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
                case NetworkSet set:
                    _told?.Invoke(set);
                    _said.Writer.TryWrite(new NetworkReceipt { Number = set.ResultsIn });
                    break;
                case SessionSettings settings:
                    Interlocked.Exchange(ref _usageTicks, settings.UsagePeriod.Ticks);
                    break;
                case StatusReceipt receipt:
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
                Say(task.TaskId, task.Desired switch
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
            Interlocked.Add(ref _confirmed, _underWay);
            _underWay = 0;
            Report();
        }
    }

    private void Say(TaskId task, TaskState state, string message) => _waiting[task] = new TaskStatusUpdate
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
        if (_underWay > 0 || _waiting.Count == 0)
            return;
        _underWay = _waiting.Count;
        _said.Writer.TryWrite(new AgentStatusReport { Number = ++_sent, Updates = [.. _waiting.Values] });
        _waiting.Clear();
    }

    private async Task SpeakAsync(CancellationToken ct)
    {
        await foreach (var message in _said.Reader.ReadAllAsync(ct))
            await _session.SayAsync(message, ct);
    }

    private async Task SampleAsync(CancellationToken ct)
    {
        for (var before = TimeSpan.Zero; TimeSpan.FromTicks(Interlocked.Read(ref _usageTicks)) is { Ticks: > 0 } period; before = period)
        {
            using var timer = new PeriodicTimer(period == before ? period : period * (0.01 + _random.NextDouble()));
            await timer.WaitForNextTickAsync(ct);
            _said.Writer.TryWrite(Usage(period));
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

    private async Task BeatAsync(CancellationToken ct)
    {
        using var beat = new PeriodicTimer(_session.Settings.HeartbeatPeriod);
        while (await beat.WaitForNextTickAsync(ct))
            _said.Writer.TryWrite(new AgentHeartbeat());
    }
}
