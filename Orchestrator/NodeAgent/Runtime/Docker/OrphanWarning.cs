using Orchestrator.NodeAgent.Runtime.Processes;

namespace Orchestrator.NodeAgent.Runtime.Docker;

/// <summary>Warns before an interactive shell in a container whose PID 1 is PostgreSQL.</summary>
/// <remarks>PID 1 inherits the shell's orphans, and PostgreSQL takes a killed child for a crashed backend.</remarks>
internal static class OrphanWarning
{
    private const string Text =
        "Warning: PostgreSQL is PID 1 of this container. If this shell disconnects while it runs a command,\r\n"
        + "PostgreSQL drops all connections and starts crash recovery. To prevent this, give the service --init\r\n"
        + "(init: true in a Compose file), or run the command without a shell.\r\n";

    /// <returns>text for the terminal; null unless the shell is interactive, as programs read other output</returns>
    public static async Task<string?> FindAsync(
        EngineClient engine, string containerId, ExecStreamRequest request, CancellationToken ct)
    {
        if (request is not { Tty: true, Stdin: true, Command: [_] or [_, "-i" or "-l" or "--login"] }
            || Path.GetFileName(request.Command[0]) is not ("sh" or "ash" or "bash" or "dash" or "zsh"))
            return null;
        var state = (await engine.FindContainerAsync(containerId, ct))?.State;
        if (state is null || DockerTaskAccess.ProcessOf(containerId, (int)state.Pid) is not { } init)
            return null;
        return ProcFiles.TryRead($"/proc/{init.Pid}/comm").TrimEnd() is "postgres" or "postmaster" ? Text : null;
    }
}
