using Microsoft.CodeAnalysis;

namespace Orchestrator.Generator;

internal static class CompileError
{
    public static string Of(ISymbol symbol, string reason)
    {
        var name = symbol is INamedTypeSymbol ? symbol.Name : $"{symbol.ContainingType.Name}.{symbol.Name}";
        var error = $"#error {name} {reason}\n";
        return symbol.Locations.FirstOrDefault(location => location.IsInSource)?.GetLineSpan() is { } span
            ? $"#line {span.StartLinePosition.Line + 1} \"{span.Path}\"\n{error}#line default\n"
            : error;
    }
}
