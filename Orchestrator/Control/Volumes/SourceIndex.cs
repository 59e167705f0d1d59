namespace Orchestrator.Control.Volumes;

/// <summary>Finds items by a mount's source: a normalized host path, or a volume's name with its namespace prefix.
/// Immutable.</summary>
internal sealed class SourceIndex<T>
{
    private readonly ILookup<string, T> _at;
    private readonly ILookup<string, T> _below;

    public SourceIndex(IEnumerable<(string Source, T Item)> items)
    {
        var uses = items.ToList();
        _at = uses.ToLookup(use => use.Source, use => use.Item, StringComparer.Ordinal);
        _below = uses.SelectMany(use => ParentsOf(use.Source), (use, parent) => (Parent: parent, use.Item))
            .ToLookup(use => use.Parent, use => use.Item, StringComparer.Ordinal);
    }

    /// <summary>The items at the source, or at a path above or below it. An item may occur twice.</summary>
    public IEnumerable<T> Around(string source) =>
        _at[source].Concat(_below[source]).Concat(ParentsOf(source).SelectMany(parent => _at[parent]));

    private static IEnumerable<string> ParentsOf(string source)
    {
        while (source is ['/', _, ..])
            yield return source = source[..Math.Max(1, source.LastIndexOf('/'))];
    }
}
