using System.Text;

namespace Orchestrator.Core.Transport;

public static class ErrorBody
{
    private const int MaxBytes = 4096;

    /// <summary>The body, truncated for logging, or the status code if the body is empty.</summary>
    public static async Task<string> ReadAsync(HttpResponseMessage response, CancellationToken ct)
    {
        await using var body = await response.Content.ReadAsStreamAsync(ct);
        var bytes = new byte[MaxBytes];
        var length = await body.ReadAtLeastAsync(bytes, bytes.Length, throwOnEndOfStream: false, ct);
        var text = Encoding.UTF8.GetString(bytes, 0, length).Trim();
        return text.Length > 0 ? text : $"status {(int)response.StatusCode}";
    }
}
