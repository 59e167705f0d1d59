namespace Orchestrator.Tests.Benchmarks.Peers;

/// <summary>The entry point when this assembly is started as a program instead of by a test runner.</summary>
internal static class PeerProgram
{
    private static Task Main(string[] arguments) => DotNextMember.RunAsync(DotNextSetup.Parse(arguments));
}
