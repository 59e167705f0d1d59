namespace Orchestrator.Client.Commands.Clustering;

internal static class UnlockKeyCommand
{
    public static CliCommand Build() =>
        new("unlock-key", "Show or rotate the key that unlocks a manager after a restart.", RunAsync)
    {
        Examples = ["swarmnet unlock-key", "swarmnet unlock-key --rotate"],
        Flags = [Flag.Switch("--rotate", "Rotate the unlock key"), Flag.Quiet("Only print the key")],
    };

    public static async Task PrintAsync(Invocation cli, CancellationToken ct)
    {
        var key = await KeyAsync(cli, ct);
        cli.Error.WriteLine("To unlock a manager after it restarts, run \"swarmnet unlock\" and enter this key:");
        cli.Error.WriteLine();
        await cli.Error.FlushAsync(ct);
        cli.Out.WriteLine($"    {key}");
        await cli.Out.FlushAsync(ct);
        cli.Error.WriteLine();
        cli.Error.WriteLine("Store the key outside the cluster. Without it, a restarted manager cannot be unlocked.");
    }

    private static async Task RunAsync(Invocation cli, CancellationToken ct)
    {
        if (cli.IsOn("--rotate"))
        {
            var swarm = await cli.Api.GetSwarmAsync(ct);
            if (swarm.Spec.EncryptionConfig?.AutoLockManagers != true)
                throw AutolockIsOff("cannot rotate because autolock is not turned on");
            await cli.Api.RotateUnlockKeyAsync(swarm, ct);
            cli.Error.WriteLine(
                "The unlock key was rotated. Keep the old key until all managers that are offline now are unlocked.");
        }
        if (cli.IsOn("--quiet"))
            cli.Out.WriteLine(await KeyAsync(cli, ct));
        else
            await PrintAsync(cli, ct);
    }

    private static async Task<string> KeyAsync(Invocation cli, CancellationToken ct) =>
        await cli.Api.GetUnlockKeyAsync(ct) is { Length: > 0 } key ? key : throw AutolockIsOff("no unlock key is set");

    private static CliException AutolockIsOff(string message) =>
        new(ExitCode.Failed, message, fix: "Turn autolock on: swarmnet update --autolock=true");
}
