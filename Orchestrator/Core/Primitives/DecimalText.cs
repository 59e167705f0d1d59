using System.Buffers;

namespace Orchestrator.Core.Primitives;

public static class DecimalText
{
    public static SearchValues<char> Characters { get; } = SearchValues.Create("0123456789.");
}
