using System.Buffers;

namespace Orchestrator.Core.Model;

/// <summary>What labels may hold: people see them in their terminals.</summary>
public static class LabelText
{
    private const string LineEndsAndTabs = "\t\r\n";

    /// <summary>In values: control characters, but for those that whole documents need.</summary>
    public static readonly SearchValues<char> Forbidden = SearchValues.Create(
    [
        .. Enumerable.Range(0, 0x100).Select(code => (char)code)
            .Where(character => char.IsControl(character) && !LineEndsAndTabs.Contains(character)),
    ]);
}
