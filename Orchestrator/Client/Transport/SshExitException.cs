namespace Orchestrator.Client.Transport;

/// <param name="exitCode">that of the remote command, or 255 if ssh itself has failed</param>
internal sealed class SshExitException(int exitCode, string message) : IOException(message)
{
    public int ExitCode { get; } = exitCode;
}
