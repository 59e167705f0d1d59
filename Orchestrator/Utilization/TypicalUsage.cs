using System.Runtime.InteropServices;
using Orchestrator.Model;
using Orchestrator.Store;

namespace Orchestrator.Utilization;

/// <summary>For each service, a moving average of the mean usage of its tasks.</summary>
internal sealed class TypicalUsage
{
    private static readonly TimeSpan Smoothing = TimeSpan.FromMinutes(5);

    /// <summary>For a service without tasks, such as one that is scaled to zero or a nightly job.</summary>
    private static readonly TimeSpan Retention = TimeSpan.FromDays(2);

    private readonly Dictionary<ServiceId, Average> _averages = [];

    /// <summary>A new dictionary after each update.</summary>
    public IReadOnlyDictionary<ServiceId, UsageRates> Current { get; private set; } =
        ImmutableDictionary<ServiceId, UsageRates>.Empty;

    /// <param name="period">the time that the reports stand for</param>
    /// <param name="now">monotonic</param>
    public void Update(IEnumerable<UsageReport> reports, StateSnapshot state, TimeSpan period, TimeSpan now)
    {
        var sums = new Dictionary<ServiceId, Sum>();
        foreach (var report in reports)
            foreach (var task in report.Tasks)
                CollectionsMarshal.GetValueRefOrAddDefault(sums, task.ServiceId, out _).Add(task.Rates);
        foreach (var (service, sum) in sums)
        {
            // A plain mean at first, so that the start of a service does not dominate for minutes.
            var old = _averages.GetValueOrDefault(service) ?? new Average(UsageRates.Zero, TimeSpan.Zero, now);
            var covered = old.Covered + period < Smoothing ? old.Covered + period : Smoothing;
            _averages[service] = new(UsageTrend.Blend(old.Rates, sum.Mean(), period / covered), covered, now);
        }
        foreach (var (service, average) in _averages)
            if (now - average.At > Retention || state.Service(service) is null)
                _averages.Remove(service);
        Current = _averages.ToDictionary(pair => pair.Key, pair => pair.Value.Rates);
    }

    private sealed record Average(UsageRates Rates, TimeSpan Covered, TimeSpan At);

    private struct Sum
    {
        private double _cpu;
        private double _memory;
        private double _in;
        private double _out;
        private int _count;

        public void Add(UsageRates rates)
        {
            _cpu += rates.Cpu;
            _memory += rates.Memory;
            _in += rates.NetworkIn;
            _out += rates.NetworkOut;
            _count++;
        }

        public readonly UsageRates Mean() => new(_cpu / _count, _memory / _count, _in / _count, _out / _count);
    }
}
