using System.ComponentModel;
using Orchestrator.Core.Primitives.Linux;

namespace Orchestrator.Client.Credentials;

/// <summary>
/// Docker's programs that keep credentials, <c>docker-credential-NAME get|store|erase</c>: the question goes to their
/// input, so that no list of processes shows it.
/// </summary>
internal static class CredentialHelper
{
    /// <summary>It may have to ask its user to open the store.</summary>
    private static readonly TimeSpan Patience = TimeSpan.FromMinutes(1);

    /// <returns>a secret when it succeeded, else why it did not</returns>
    /// <exception cref="CliException">there is no such program, or it does not end</exception>
    public static async Task<ProgramAnswer> RunAsync(
        string name, string action, string input, TimeProvider clock, CancellationToken ct)
    {
        var program = $"docker-credential-{name}";
        using var process = Start(program, action);
        var answer = await process.CaptureAsync(input, Patience, clock, ct)
            ?? throw new CliException(
                ExitCode.Failed, $"{program} {action} did not finish within {Patience.TotalSeconds:0} seconds");
        return answer with { Output = answer.Output.Trim() };
    }

    private static ChildProcess Start(string program, string action)
    {
        try
        {
            return ChildProcess.Start(ChildProcess.Piped(program, [action], inheritsErrors: true));
        }
        catch (Win32Exception e)
        {
            throw new CliException(
                ExitCode.Failed, $"cannot run {program}: {e.Message}", "credential helper in docker's config.json",
                "Install it, or remove credsStore and credHelpers from that file.");
        }
    }
}
