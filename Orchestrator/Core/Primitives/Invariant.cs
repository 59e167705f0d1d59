using System.Diagnostics.CodeAnalysis;
using System.Runtime.CompilerServices;

namespace Orchestrator.Core.Primitives;

/// <summary>Checks that stay on in production: a broken invariant stops the work instead of spreading.</summary>
public static class Invariant
{
    public static void Require(
        [DoesNotReturnIf(false)] bool condition,
        string message,
        [CallerArgumentExpression(nameof(condition))] string expression = "")
    {
        if (!condition)
            throw new InvariantException($"{message} (broken: {expression})");
    }
}

/// <summary>A violated invariant. Caught only at the top level of a loop and in Program.</summary>
public sealed class InvariantException(string message) : Exception(message);
