using Orchestrator.Manager.Api.Common;

namespace Orchestrator.Manager.Api.TaskAccess;

/// <summary>The name of the temporary job of <c>exec --new</c>: <c>SERVICE-exec-ID</c>.</summary>
internal static class OneOffNames
{
    private const string Infix = "-exec-";
    private const int IdLength = 6;

    /// <param name="id">random; only its beginning is used</param>
    public static string JobOf(string service, string id) =>
        service[..Math.Min(service.Length, Limits.NameLength - Infix.Length - IdLength)] + Infix + id[..IdLength];

    /// <summary>A user may choose such a name too, so prefer the job's labels.</summary>
    public static bool IsJob(string name) => name.Length > Infix.Length + IdLength
        && name.AsSpan(..^IdLength).EndsWith(Infix, StringComparison.Ordinal)
        && name[^IdLength..].All(c => char.IsAsciiDigit(c) || char.IsAsciiLetterLower(c));

    public static bool IsJobOf(string name, string service) => IsJob(name) && name == JobOf(service, name[^IdLength..]);
}
