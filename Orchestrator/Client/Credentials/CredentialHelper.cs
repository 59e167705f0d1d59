using Orchestrator.Core.Primitives.Linux;

namespace Orchestrator.Client.Credentials;

/// <summary>Runs a Docker credential helper. The request goes to stdin, so that process lists do not show it.</summary>
internal static class CredentialHelper
{
    /// <summary>The helper may prompt the user to unlock its store.</summary>
    private static readonly TimeSpan HelperTimeout = TimeSpan.FromMinutes(1);

    /// <returns>the helper's output: a secret on success, otherwise the error</returns>
    /// <exception cref="CliException">the helper cannot be started, or times out</exception>
    public static async Task<ProgramOutcome> RunAsync(
        string name, string action, string input, TimeProvider clock, CancellationToken ct)
    {
        var program = $"docker-credential-{name}";
        using var process = LocalDocker.Start(
            ChildProcess.Piped(program, [action], inheritsErrors: true),
            where: "credential helper in docker's config.json",
            fix: "Install it, or remove credsStore and credHelpers from that file.");
        var result = await process.CaptureAsync(input, HelperTimeout, clock, ct)
            ?? throw new CliException(
                ExitCode.Failed, $"{program} {action} did not finish within {HelperTimeout.TotalSeconds:0} seconds");
        return result with { Output = result.Output.Trim() };
    }
}
