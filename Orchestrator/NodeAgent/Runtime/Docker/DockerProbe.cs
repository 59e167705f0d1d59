namespace Orchestrator.NodeAgent.Runtime.Docker;

public readonly record struct DockerProbe(bool Usable, string Reason)
{
    /// <summary>Generous, because the runtime is chosen only once, and a starting engine responds slowly.</summary>
    private static readonly TimeSpan ResponseTimeout = TimeSpan.FromSeconds(20);

    /// <param name="endpoint"><c>unix:///path</c></param>
    public static async Task<DockerProbe> CheckAsync(string endpoint, TimeProvider time, CancellationToken ct)
    {
        try
        {
            using var client =
                new EngineClient(DockerEndpoint.Parse(endpoint), time) { ResponseTimeout = ResponseTimeout };
            var version = await client.NegotiateAsync(ct);
            return new DockerProbe(true, $"a Docker engine is available at {endpoint} with API {version}");
        }
        catch (Exception e) when (e is RuntimeException or FormatException)
        {
            return new DockerProbe(false, e.Message);
        }
    }
}
