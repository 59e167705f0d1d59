namespace Orchestrator.Core.Model;

/// <summary>The servers in the URL of a webhook for NATS.</summary>
public static class NatsAddress
{
    private const int DefaultPort = 4222;

    /// <param name="list">validated, comma-separated URLs</param>
    public static ImmutableArray<Uri> Servers(string list) =>
        [.. list.Split(',', StringSplitOptions.TrimEntries).Select(text => WithPort(new Uri(text)))];

    public static Uri WithPort(Uri url) => url.Port < 0 ? new UriBuilder(url) { Port = DefaultPort }.Uri : url;
}
