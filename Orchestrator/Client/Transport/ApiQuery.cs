using System.Globalization;

namespace Orchestrator.Client.Transport;

internal static class ApiQuery
{
    public static string Path(string collection, string name, string suffix = "") =>
        $"/{collection}/{Uri.EscapeDataString(name)}{suffix}";

    /// <summary>The object version that a write expects.</summary>
    public static (string Name, string? Value) Version(ulong index) =>
        ("version", index.ToString(CultureInfo.InvariantCulture));

    public static string With(string path, params (string Name, string? Value)[] parameters)
    {
        var query = string.Join('&', parameters.Where(parameter => parameter.Value is not null)
            .Select(parameter => $"{parameter.Name}={Uri.EscapeDataString(parameter.Value!)}"));
        var separator = path.Contains('?', StringComparison.Ordinal) ? '&' : '?';
        return query.Length == 0 ? path : $"{path}{separator}{query}";
    }
}
