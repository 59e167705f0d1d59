namespace Orchestrator.Client.CommandLine;

/// <summary>Scripts may rely on these numbers. <c>swarmnet --help</c> prints the table.</summary>
public static class ExitCode
{
    public const int Ok = 0;
    public const int Failed = 1;
    public const int Usage = 2;
    public const int NotFound = 3;
    public const int Conflict = 4;
    public const int Unreachable = 5;
    public const int NotConverged = 6;
    public const int Changes = 7;

    /// <summary>As shells report it: 128 + SIGINT.</summary>
    public const int Interrupted = 130;

    public static IReadOnlyList<KeyValuePair<int, string>> Table { get; } =
    [
        new(Ok, "success, including convergence if the command waits for it"),
        new(Failed, "the cluster rejected the request, or the operation failed"),
        new(Usage, "invalid command, flag, value or Compose file; nothing was sent"),
        new(NotFound, "no such service, task, node, network, secret or config"),
        new(Conflict, "name already taken, object in use, or concurrent modification"),
        new(Unreachable, "no daemon at the address, no permission on its socket, not a manager, or no leader"),
        new(NotConverged, "paused, rolled back or not running within --timeout, or the daemon did not respond"),
        new(Changes, "a dry run of a stack found changes"),
        new(Interrupted, "interrupted with Ctrl-C; the operation continues in the background"),
    ];
}
