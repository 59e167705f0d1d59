namespace Orchestrator.Manager.Admission;

/// <summary>Tells the command that starts a database server from those that run its tools. Pure.</summary>
internal static class ServerCommands
{
    public static bool StartsServer(ContainerSpec container)
    {
        string[] command = [.. container.Command, .. container.Args]; // empty for the image's own
        var printsAndExits = command is [.., "--version" or "-V" or "--help"] or [.., "postgres", "-C", _];
        if (printsAndExits)
            return false;
        var first = command.FirstOrDefault(word => !word.EndsWith("docker-entrypoint.sh", StringComparison.Ordinal));
        var program = first is ['/', ..] ? Path.GetFileName(first) : first;
        // Without arguments, or with only flags, the image's entrypoint runs the server.
        return program is null or ['-', ..] or "postgres" or "mysqld" or "mariadbd" or "mongod";
    }
}
