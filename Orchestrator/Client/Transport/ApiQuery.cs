using System.Globalization;
using System.Text;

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
        var text = new StringBuilder(path);
        var separator = path.Contains('?', StringComparison.Ordinal) ? '&' : '?';
        foreach (var (name, value) in parameters)
        {
            if (value is null)
                continue;
            text.Append(separator).Append(name).Append('=').Append(Uri.EscapeDataString(value));
            separator = '&';
        }
        return text.ToString();
    }
}
