namespace Orchestrator.Core.Scheduling;

/// <param name="position">one-based index of the offending character</param>
public sealed class ExpressionException(string text, int position, string reason)
    : Exception($"'{text}', at character {position}: {reason}");
