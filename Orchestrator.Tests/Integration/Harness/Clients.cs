using Orchestrator.Client.CommandLine;

namespace Orchestrator.Tests.Integration.Harness;

/// <summary>Which client a test drives the daemon with.</summary>
public enum ClientKind
{
    Swarmnet,
    Docker,
}

/// <summary>The commands that the two clients spell differently.</summary>
internal static class Clients
{
    public static Task<ProgramResult> RunAsync(this DaemonProcess daemon, ClientKind client, params string[] arguments) =>
        client == ClientKind.Docker ? daemon.DockerAsync(arguments) : daemon.SwarmnetAsync(arguments);

    /// <summary>init, join, join-token and leave: below <c>swarm</c> for docker, at the top for swarmnet.</summary>
    public static Task<ProgramResult> SwarmAsync(this DaemonProcess daemon, ClientKind client, params string[] arguments) =>
        client == ClientKind.Docker ? daemon.DockerAsync(["swarm", .. arguments]) : daemon.SwarmnetAsync(arguments);

    /// <summary>Retries, because the released version's 5 s join timeout can expire on a busy machine.</summary>
    public static async Task<ProgramResult> JoinWithRetriesAsync(this DaemonProcess host, string token, string address)
    {
        const int maxAttempts = 6;
        ProgramResult result;
        var attempts = 0;
        do
            result = await host.SwarmnetAsync("join", "--token", token, address);
        while (result.ExitCode == ExitCode.Unreachable && ++attempts < maxAttempts);
        return result;
    }

    /// <summary>Ignores the test where the stock client is not installed.</summary>
    public static void Require(ClientKind client)
    {
        if (client == ClientKind.Docker && !File.Exists("/usr/bin/docker"))
            Assert.Ignore("needs the docker client in /usr/bin");
    }
}
