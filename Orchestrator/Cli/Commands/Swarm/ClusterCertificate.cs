namespace Orchestrator.Cli.Commands.Swarm;

internal static class ClusterCertificate
{
    public static CliCommand Build() =>
        new("swarm ca", "Show the cluster's root CA certificate in PEM format.", RunAsync)
    {
        Examples = ["swarmnet swarm ca > ca.crt"],
    };

    private static async Task<int> RunAsync(Invocation run, CancellationToken ct)
    {
        var swarm = await run.Api.GetSwarmAsync(ct);
        run.Out.WriteLine((swarm.TlsInfo.TrustRoot ?? "").TrimEnd('\n'));
        return ExitCode.Ok;
    }
}
