using System.Buffers;

namespace Orchestrator.Core.Model;

/// <summary>Restricts the characters in labels, which are printed to terminals.</summary>
public static class LabelText
{
    private const string LineEndsAndTabs = "\t\r\n";

    /// <summary>Forbidden in values: control characters other than tabs and line breaks.</summary>
    public static readonly SearchValues<char> Forbidden = SearchValues.Create(
    [
        .. Enumerable.Range(0, 0x100).Select(code => (char)code)
            .Where(character => char.IsControl(character) && !LineEndsAndTabs.Contains(character)),
    ]);
}
