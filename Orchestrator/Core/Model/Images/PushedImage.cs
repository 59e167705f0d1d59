using System.Globalization;

namespace Orchestrator.Core.Model;

/// <summary>
/// A node's copy of an image that was pushed to the nodes instead of a registry. Nodes report their copies as engine
/// labels, which the API hides, so every manager can resolve a tag and find a source without querying the nodes.
/// </summary>
/// <param name="Reference"><c>name:tag@digest</c></param>
/// <param name="TaggedAt">Unix time in ms of the push that set the tag; the latest push wins. 0 after the tag was moved
/// to another image or removed</param>
/// <param name="Size">bytes in the engine</param>
public sealed record PushedImage(string Reference, long TaggedAt, long Size, Platform Platform)
{
    public const string LabelPrefix = "swarmnet.image.";

    /// <summary>Present on nodes that can receive and run pushed images.</summary>
    public const string SupportLabel = LabelPrefix + "transfer";

    /// <summary>Above this number, a node's oldest unneeded copies are removed to keep its description small.</summary>
    public const int CollectAbove = 200;

    /// <summary>Keeps a description within its size limit.</summary>
    public const int MaxReported = 300;

    private const string CopyPrefix = LabelPrefix + "pushed.";

    /// <summary>A manager's signature of the reference and <see cref="TaggedAt"/>.</summary>
    public string Signature { get; init; } = "";

    /// <summary>One of <see cref="Images.TagOrigins"/>; empty if the push did not state it. A node receives
    /// and reports it as a second word of the signature.</summary>
    public string Origin { get; private init; } = "";

    public KeyValuePair<string, string> ToLabel() => new(CopyPrefix + Reference, string.Create(
        CultureInfo.InvariantCulture, $"{TaggedAt} {Size} {Platform.Os} {Platform.Architecture} {Signature}"));

    public static IEnumerable<PushedImage> On(NodeDescription node)
    {
        foreach (var (key, value) in node.EngineLabels)
            if (key.StartsWith(CopyPrefix, StringComparison.Ordinal)
                && value.Split(' ') is [var time, var bytes, var os, var architecture, var signature, .. var rest]
                && long.TryParse(time, NumberStyles.None, CultureInfo.InvariantCulture, out var taggedAt)
                && long.TryParse(bytes, NumberStyles.None, CultureInfo.InvariantCulture, out var size))
                yield return new PushedImage(
                    key[CopyPrefix.Length..], taggedAt, size, new Platform { Os = os, Architecture = architecture })
                {
                    Signature = signature, Origin = rest.FirstOrDefault(""),
                };
    }

    public static ImmutableSortedDictionary<string, string> WithoutLabels(
        ImmutableSortedDictionary<string, string> labels) =>
        labels.RemoveRange(labels.Keys.Where(key => key.StartsWith(LabelPrefix, StringComparison.Ordinal)));
}
