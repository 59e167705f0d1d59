using System.Buffers;
using System.Diagnostics.Metrics;
using System.Globalization;
using System.Text;

namespace Orchestrator.Manager.Api.Metrics;

/// <summary>Writes instrument values in the Prometheus text format, version 0.0.4.</summary>
internal sealed class MetricText(IBufferWriter<byte> buffer)
{
    public const string ContentType = "text/plain; version=0.0.4; charset=utf-8";

    private const int MaxNumberBytes = 32;

    private static readonly SearchValues<char> Special = SearchValues.Create("\\\"\n");

    private string _current = "";

    /// <summary>Writes one sample. The samples of an instrument must be consecutive.</summary>
    /// <param name="labels">values may contain any characters</param>
    public void Add(Instrument instrument, double value, ReadOnlySpan<KeyValuePair<string, object?>> labels)
    {
        var isCounter = instrument is Counter<long> or ObservableCounter<long> or ObservableCounter<double>;
        Begin(instrument.Name, instrument.Description ?? "", isCounter ? "counter" : "gauge");
        Sample(instrument.Name, "", labels, "", value);
    }

    /// <summary>Writes one series of a histogram. The series of a histogram must be consecutive.</summary>
    /// <param name="bounds">ascending upper bounds; the last bucket has none</param>
    /// <param name="counts">non-cumulative counts per bucket, one more than there are bounds</param>
    public void AddHistogram(
        string name, string help, IReadOnlyList<double> bounds, long[] counts, double sum,
        ReadOnlySpan<KeyValuePair<string, object?>> labels)
    {
        Begin(name, help, "histogram");
        var total = 0L;
        for (var index = 0; index < counts.Length; index++)
        {
            total += counts[index];
            var bound = index < bounds.Count ? bounds[index].ToString(CultureInfo.InvariantCulture) : "+Inf";
            Sample(name, "_bucket", labels, bound, total);
        }
        Sample(name, "_sum", labels, "", sum);
        Sample(name, "_count", labels, "", total);
    }

    private void Begin(string name, string help, string type)
    {
        if (_current == name)
            return;
        _current = name;
        Text($"# HELP {name} ");
        Text(help.Replace("\\", @"\\").Replace("\n", @"\n"));
        Text($"\n# TYPE {name} {type}\n");
    }

    /// <param name="bound">a bucket's upper bound; otherwise empty</param>
    private void Sample(
        string name, string suffix, ReadOnlySpan<KeyValuePair<string, object?>> labels, string bound, double value)
    {
        Text(name);
        Text(suffix);
        var separator = "{";
        foreach (var (label, text) in labels)
        {
            Label(separator, label, text as string ?? "");
            separator = ",";
        }
        if (bound.Length > 0)
        {
            Label(separator, "le", bound);
            separator = ",";
        }
        Text(separator == "{" ? " " : "} ");
        value.TryFormat(buffer.GetSpan(MaxNumberBytes), out var written, default, CultureInfo.InvariantCulture);
        buffer.Advance(written);
        Text("\n");
    }

    private void Label(string separator, string name, string value)
    {
        Text(separator);
        Text(name);
        Text("=\"");
        Text(value.AsSpan().ContainsAny(Special)
            ? value.Replace("\\", @"\\").Replace("\"", "\\\"").Replace("\n", @"\n")
            : value);
        Text("\"");
    }

    private void Text(string text) =>
        buffer.Advance(Encoding.UTF8.GetBytes(text, buffer.GetSpan(Encoding.UTF8.GetMaxByteCount(text.Length))));
}
