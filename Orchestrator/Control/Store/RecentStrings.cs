namespace Orchestrator.Control.Store;

/// <summary>Lets the events in memory share equal strings. Unlike <see cref="string.Intern"/>, its size is fixed, so it
/// also suits text that users choose. A race only loses an entry.</summary>
internal static class RecentStrings
{
    private static readonly string?[] Slots = new string?[256];

    public static string Share(string text)
    {
        ref var slot = ref Slots[(uint)text.GetHashCode(StringComparison.Ordinal) % Slots.Length];
        return slot is { } known && known == text ? known : slot = text;
    }
}
