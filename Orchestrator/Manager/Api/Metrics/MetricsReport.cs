using System.Buffers;
using System.Collections.Concurrent;
using System.Diagnostics.Metrics;

namespace Orchestrator.Manager.Api.Metrics;

/// <summary>This daemon's metrics. Counters and histograms accumulate; gauges are read at scrape time.</summary>
internal sealed class MetricsReport : IDisposable
{
    private readonly ConcurrentDictionary<Instrument, InstrumentTotals> _totals = new();
    private readonly MeterListener _listener;
    private readonly Meter _gauges;
    private readonly TaskGauges _tasks;
    private readonly TrafficGauges _traffic;

    public MetricsReport(ApiContext context)
    {
        _gauges = new Meter(Instruments.MeterName, version: null, tags: null, scope: this);
        NodeGauges.AddTo(_gauges, context);
        StateGauges.AddTo(_gauges, context);
        CertificateGauges.AddTo(_gauges, context);
        BackupGauges.AddTo(_gauges, context);
        AutoscaleGauges.AddTo(_gauges, context);
        QueueGauges.AddTo(_gauges, context);
        PluginGauges.AddTo(_gauges, context);
        _tasks = new TaskGauges(_gauges, context);
        _traffic = new TrafficGauges(_gauges, context);
        _listener = Listen(
            instrument => instrument.IsObservable
                ? null
                : _totals.GetOrAdd(instrument, static added => new InstrumentTotals(added)),
            static (_, value, labels, totals) => ((InstrumentTotals)totals!).Add(value, labels));
    }

    /// <summary>Samples the tasks and the proxies; the instruments report the last sample.</summary>
    public Task SampleAsync(CancellationToken ct) => Task.WhenAll(_tasks.SampleAsync(ct), _traffic.SampleAsync(ct));

    public async Task WriteAsync(IBufferWriter<byte> buffer, CancellationToken ct)
    {
        await SampleAsync(ct);
        var text = new MetricText(buffer);
        foreach (var totals in _totals.Values.OrderBy(totals => totals.Name, StringComparer.Ordinal))
            totals.Write(text);
        using var gauges = Listen(
            instrument => instrument.IsObservable ? text : null,
            static (instrument, value, labels, text) => ((MetricText)text!).Add(instrument, value, labels));
        gauges.RecordObservableInstruments();
        _traffic.WriteDurations(text);
    }

    public void Dispose()
    {
        _listener.Dispose();
        _gauges.Dispose();
    }

    /// <param name="choose">returns the callback state for an instrument, or null to skip the instrument</param>
    private MeterListener Listen(Func<Instrument, object?> choose, MeasurementCallback<double> callback)
    {
        var listener = new MeterListener
        {
            InstrumentPublished = (instrument, listener) =>
            {
                // A different scope belongs to another daemon in the same process.
                if (instrument.Meter is { Name: Instruments.MeterName, Scope: var scope }
                    && (scope is null || scope == this) && choose(instrument) is { } state)
                    listener.EnableMeasurementEvents(instrument, state);
            },
        };
        listener.SetMeasurementEventCallback(callback);
        listener.SetMeasurementEventCallback<long>(
            (instrument, value, labels, state) => callback(instrument, value, labels, state));
        listener.Start();
        return listener;
    }
}
