using Microsoft.Extensions.Logging;
using Orchestrator.Core.Logging;
using Orchestrator.NodeAgent.Runtime.Usage;
using Orchestrator.NodeAgent.Tasks;

namespace Orchestrator.NodeAgent.Usage;

/// <summary>
/// Samples the node at the interval that the leader has requested. It continues between sessions, so that a new leader
/// gets rates within one period.
/// </summary>
internal sealed partial class UsageSampler(AgentContext agent, Func<IEnumerable<TaskRecord>> records)
{
    private static readonly TimeSpan MinPeriod = TimeSpan.FromMilliseconds(500);

    private readonly TaskSampler _tasks = new(agent.Runtime, new KernelFiles(agent.Options.KernelRoot), agent.Clock);
    private readonly HostCounters _host = new(new KernelFiles(agent.Options.KernelRoot));
    private readonly CounterRates _hostRates = new();
    private readonly MemoryMonitor _memory = new(agent.Options.MinFreeMemory);
    private readonly Signal _periodChanged = new(agent.Clock);
    private readonly ILogger _log = agent.Loggers.For("Agents.Sampling.UsageSampler");
    private readonly long _started = agent.Clock.GetTimestamp();
    private volatile UsageReport? _latest;
    private long _periodTicks;
    private string _reported = "";
    private string _lastError = "";

    public required Action Sampled { private get; init; }

    /// <summary>Called with the reason when memory pressure begins, and with an empty text when it ends.</summary>
    public required Action<string> PressureChanged { private get; init; }

    public UsageReport? Latest => _latest;

    private TimeSpan Now => agent.Clock.GetElapsedTime(_started);

    /// <param name="period">zero stops the sampling</param>
    public void SetPeriod(TimeSpan period)
    {
        var ticks = period <= TimeSpan.Zero ? 0 : Math.Max(period.Ticks, MinPeriod.Ticks);
        if (Interlocked.Exchange(ref _periodTicks, ticks) != ticks)
            _periodChanged.Set();
    }

    public async Task RunAsync(CancellationToken ct)
    {
        var (period, due) = (TimeSpan.Zero, TimeSpan.Zero);
        while (true)
        {
            ct.ThrowIfCancellationRequested();
            var requested = TimeSpan.FromTicks(Interlocked.Read(ref _periodTicks));
            if (requested == TimeSpan.Zero)
            {
                period = requested;
                ReportPressure("");
                await _periodChanged.WaitAsync(ct);
            }
            else if (requested == period && Now < due)
                await _periodChanged.WaitAsync(due - Now + TimeSpan.FromMilliseconds(1), ct);
            else
            {
                // Jitter: all nodes learn of a new period at once, and should not report in lockstep.
                due = Now + (requested == period ? requested : requested * (0.5 + (agent.Randomness.Next() / 2)));
                period = requested;
                await TrySampleAsync(period, ct);
            }
        }
    }

    /// <summary>A failure here must not stop the agent. The leader treats the usage as unknown.</summary>
    private async Task TrySampleAsync(TimeSpan period, CancellationToken ct)
    {
        try
        {
            await SampleAsync(period, ct);
        }
        catch (Exception e) when (!ct.IsCancellationRequested)
        {
            if (e.Message != _lastError)
                LogFailed(e);
            _lastError = e.Message;
        }
    }

    private async Task SampleAsync(TimeSpan period, CancellationToken ct)
    {
        var requests = agent.Traffic is { } traffic ? await traffic.Rates.SampleAsync(ct) : [];
        var tasks = await _tasks.SampleAsync(records(), period, ct);
        // After the tasks: an evicted task that is absent from a report has released its memory.
        var shortage = SampleHost();
        _latest = new UsageReport
        {
            Host = _hostRates.Rates, Tasks = tasks, Requests = requests ?? [], LacksRequests = requests is null,
            MemoryShortage = shortage,
        };
        Sampled();
    }

    /// <inheritdoc cref="MemoryMonitor.Observe"/>
    private long SampleHost()
    {
        if (_host.Read() is not { } host)
        {
            _hostRates.Reset();
            return 0;
        }
        var used = host.TotalBytes - host.AvailableBytes;
        _hostRates.Add(new ContainerStats(host.CpuNanoseconds, used, 0, 0) { Network = host.Network }, Now);
        var shortage = _memory.Observe(host.TotalBytes, host.AvailableBytes, Now);
        ReportPressure(_memory.Pressure);
        return shortage;
    }

    private void ReportPressure(string pressure)
    {
        if (pressure == _reported)
            return;
        _reported = pressure;
        if (pressure.Length > 0)
            LogPressure(pressure);
        else
            LogRecovered();
        PressureChanged(pressure);
    }

    [LoggerMessage(Level = LogLevel.Warning,
        Message = "this node is under memory pressure and takes no new tasks: {Reason}")]
    private partial void LogPressure(string reason);

    [LoggerMessage(Level = LogLevel.Information, Message = "the memory pressure has ended")]
    private partial void LogRecovered();

    [LoggerMessage(Level = LogLevel.Error, Message = "an internal error in swarmnet interrupted the usage sampling")]
    private partial void LogFailed(Exception e);
}
