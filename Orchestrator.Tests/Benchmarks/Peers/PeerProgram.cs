namespace Orchestrator.Tests.Benchmarks.Peers;

/// <summary>What this assembly does when it is started as a program instead of by a test runner.</summary>
internal static class PeerProgram
{
    private static Task Main(string[] arguments) => DotNextMember.RunAsync(DotNextSetup.Parse(arguments));
}
