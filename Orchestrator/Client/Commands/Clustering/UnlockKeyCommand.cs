namespace Orchestrator.Client.Commands.Clustering;

internal static class UnlockKeyCommand
{
    public static CliCommand Build() =>
        new("unlock-key", "Show or rotate the key that unlocks a manager after a restart.", RunAsync)
    {
        Examples = ["swarmnet unlock-key", "swarmnet unlock-key --rotate"],
        Flags = [Flag.Switch("--rotate", "Rotate the unlock key"), Flag.Quiet("Only print the key")],
    };

    public static async Task PrintAsync(Invocation run, CancellationToken ct)
    {
        var key = await KeyAsync(run, ct);
        run.Error.WriteLine("To unlock a manager after it restarts, run \"swarmnet unlock\" and enter this key:");
        run.Error.WriteLine();
        await run.Error.FlushAsync(ct);
        run.Out.WriteLine($"    {key}");
        await run.Out.FlushAsync(ct);
        run.Error.WriteLine();
        run.Error.WriteLine("Store the key outside the cluster. Without it, a restarted manager cannot be unlocked.");
    }

    private static async Task<int> RunAsync(Invocation run, CancellationToken ct)
    {
        if (run.IsOn("--rotate"))
        {
            var swarm = await run.Api.GetSwarmAsync(ct);
            if (swarm.Spec.EncryptionConfig?.AutoLockManagers != true)
                throw AutolockIsOff("cannot rotate because autolock is not turned on");
            await run.Api.RotateUnlockKeyAsync(swarm, ct);
            run.Error.WriteLine(
                "The unlock key was rotated. Keep the old key until all managers that are offline now are unlocked.");
        }
        if (run.IsOn("--quiet"))
            run.Out.WriteLine(await KeyAsync(run, ct));
        else
            await PrintAsync(run, ct);
        return ExitCode.Ok;
    }

    private static async Task<string> KeyAsync(Invocation run, CancellationToken ct) =>
        await run.Api.GetUnlockKeyAsync(ct) is { Length: > 0 } key ? key : throw AutolockIsOff("no unlock key is set");

    private static CliException AutolockIsOff(string message) =>
        new(ExitCode.Failed, message, fix: "Turn autolock on: swarmnet update --autolock=true");
}
