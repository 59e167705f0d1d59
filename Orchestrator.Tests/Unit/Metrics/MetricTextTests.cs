using System.Diagnostics.Metrics;
using System.Text;
using DotNext.Buffers;
using Orchestrator.Manager.Api.Metrics;
using static Orchestrator.Core.Primitives.Instruments;

namespace Orchestrator.Tests.Unit.Metrics;

/// <summary>The exact Prometheus text format.</summary>
[NonParallelizable]
public sealed class MetricTextTests
{
    private readonly Meter meter = new("test of the text");

    [OneTimeTearDown]
    public void End() => meter.Dispose();

    [Test]
    public void Label_values_and_help_texts_are_escaped()
    {
        var gauge = meter.CreateGauge<long>("tasks", null, "a \\ and\na line");
        Assert.That(Written(text => text.Add(gauge, 3, [Label("service", "a\"} 9\nb\\é"), Label("state", "")])), Is.EqualTo("""
            # HELP tasks a \\ and\na line
            # TYPE tasks gauge
            tasks{service="a\"} 9\nb\\é",state=""} 3

            """));
    }

    [Test]
    public void Values_of_an_instrument_share_its_heading()
    {
        var counter = meter.CreateCounter<long>("done_total", null, "Done");
        Assert.That(Written(text =>
        {
            text.Add(counter, 1, []);
            text.Add(counter, 0.25, [Label("a", "b")]);
        }), Is.EqualTo("""
            # HELP done_total Done
            # TYPE done_total counter
            done_total 1
            done_total{a="b"} 0.25

            """));
    }

    [Test]
    public void Histogram_buckets_are_cumulative()
    {
        var totals = new InstrumentTotals(meter.CreateHistogram("wait_seconds", null, "Wait", null,
            new InstrumentAdvice<double> { HistogramBucketBoundaries = [0.5, 1] }));
        foreach (var seconds in (double[])[0.25, 0.5, 0.75, 8])
            totals.Add(seconds, [Label("who", "x")]);
        Assert.That(Written(totals.Write), Is.EqualTo("""
            # HELP wait_seconds Wait
            # TYPE wait_seconds histogram
            wait_seconds_bucket{who="x",le="0.5"} 2
            wait_seconds_bucket{who="x",le="1"} 3
            wait_seconds_bucket{who="x",le="+Inf"} 4
            wait_seconds_sum{who="x"} 9.5
            wait_seconds_count{who="x"} 4

            """));
    }

    [Test]
    public void An_unused_counter_is_exported_as_zero()
    {
        var totals = new InstrumentTotals(meter.CreateCounter<long>("none_total", null, "None"));
        Assert.That(Written(totals.Write), Does.EndWith("\nnone_total 0\n"));
    }

    [Test]
    public void Concurrent_increments_are_not_lost()
    {
        var totals = new InstrumentTotals(meter.CreateCounter<long>("many_total", null, "Many"));
        System.Threading.Tasks.Parallel.For(0, 10_000, _ => totals.Add(1, []));
        Assert.That(Written(totals.Write), Does.EndWith("\nmany_total 10000\n"));
    }

    private static string Written(Action<MetricText> write)
    {
        using var buffer = new PoolingArrayBufferWriter<byte>();
        write(new MetricText(buffer));
        return Encoding.UTF8.GetString(buffer.WrittenMemory.Span);
    }
}
