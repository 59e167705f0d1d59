namespace Orchestrator.NodeAgent.Runtime.Docker;

/// <summary>Whether an engine can be used, and if not, why, in words for a user.</summary>
public readonly record struct DockerProbe(bool Usable, string Reason)
{
    /// <summary>
    /// The answer decides for good which runtime a host has, and an engine that has just started asks its own programs
    /// for their versions first.
    /// </summary>
    private static readonly TimeSpan AnswerTimeout = TimeSpan.FromSeconds(20);

    /// <param name="endpoint"><c>unix:///path</c></param>
    public static async Task<DockerProbe> CheckAsync(string endpoint, TimeProvider time, CancellationToken ct)
    {
        try
        {
            using var client = new EngineClient(DockerEndpoint.Parse(endpoint), time) { AnswerTimeout = AnswerTimeout };
            var version = await client.NegotiateAsync(ct);
            return new DockerProbe(true, $"a Docker engine is available at {endpoint} with API {version}");
        }
        catch (Exception e) when (e is RuntimeException or FormatException)
        {
            return new DockerProbe(false, e.Message);
        }
    }
}
