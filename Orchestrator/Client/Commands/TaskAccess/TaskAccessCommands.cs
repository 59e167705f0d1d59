using Orchestrator.Client.Rendering;
using Orchestrator.Core.Primitives.Tunnels;

namespace Orchestrator.Client.Commands.TaskAccess;

internal static class TaskAccessCommands
{
    public static CommandEntry[] Entries =>
    [
        new("exec", "Run a command in a task", CommandTopic.Workload) { Build = ExecCommand.Build },
        new("cp", "Copy files from or to a task", CommandTopic.Workload) { Build = CopyCommand.Build },
        new("port-forward", "Forward ports to a task", CommandTopic.Workload) { Build = PortForwardCommand.Build },
    ];

    /// <summary>Refuses the web UI's commands: they would use the daemon's files, ports and signals.</summary>
    public static Func<Invocation, CancellationToken, Task<int>> InOwnProcess(
        Func<Invocation, CancellationToken, Task<int>> command) => async (cli, ct) =>
    {
        if (!cli.Context.OwnsProcess)
            throw new CliException(ExitCode.Failed, "this command is not allowed to use the host's files and ports");
        try
        {
            return await command(cli, ct);
        }
        catch (IOException e) when (e.HResult == DescriptorStream.BrokenPipe)
        {
            return 141; // as if killed by SIGPIPE
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException or InvalidDataException)
        {
            var code = (e as TaskAccessException)?.Failure switch
            {
                TaskFailure.NotFound => ExitCode.NotFound,
                TaskFailure.Unavailable => ExitCode.Unreachable,
                _ => ExitCode.Failed,
            };
            throw new CliException(code, TerminalText.EscapeLine(e.Message.TrimEnd('\n')));
        }
    };
}
