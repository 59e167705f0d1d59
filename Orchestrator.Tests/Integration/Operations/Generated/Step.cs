using System.Collections.Concurrent;

namespace Orchestrator.Tests.Integration.Operations.Generated;

/// <summary>One execution of an operation.</summary>
/// <param name="isDisturbed">it overlaps with a host event or another operation, so its commands may fail</param>
/// <param name="afterRound">runs once the round's host event is repaired</param>
internal sealed class Step(World world, Draw draw, bool isDisturbed, ConcurrentQueue<Func<Task>> afterRound)
{
    public World World => world;

    public Hosts Hosts => world.Hosts;

    public Random Random { get; } = Script.RandomOf(draw.ToString());

    public bool IsDisturbed => isDisturbed;

    /// <summary>The result of the last command.</summary>
    public ProgramResult Result { get; private set; } = new(0, "", "", TimeSpan.Zero);

    public T Pick<T>(params T[] choices) => choices[Random.Next(choices.Length)];

    public bool OneIn(int count) => Random.Next(count) == 0;

    /// <summary>Runs a valid command, which must succeed in an undisturbed cluster.</summary>
    public async Task<bool> RunAsync(string command, Actor actor = Actor.Administrator, int host = Hosts.First)
    {
        var succeeded = await TryAsync(command, actor, host);
        if (!succeeded && !isDisturbed)
            Report(Property.ExitCode, "a valid command failed", $"{command}: {Ending}");
        return succeeded;
    }

    /// <summary>Runs an idempotent command as people do: sometimes twice, or again after an interruption.</summary>
    public async Task<bool> RunCarelesslyAsync(string command, Actor actor = Actor.Administrator)
    {
        switch (Random.Next(8))
        {
            case 0:
                await TryAsync($"LIMIT='timeout -s {Pick("INT", "KILL")} {Pick("0.2", "1", "3")}'; {command}", actor);
                return await TryAsync(command, actor); // may be refused while the first one is in progress
            case 1:
                return await RunAsync(command, actor) && await RunAsync(command, actor);
            default:
                return await RunAsync(command, actor);
        }
    }

    /// <summary>Runs a command that may be refused or fail.</summary>
    public async Task<bool> TryAsync(string command, Actor actor = Actor.Administrator, int host = Hosts.First)
    {
        Result = await Hosts.RunAsync(command, actor, host);
        return Result.ExitCode == 0;
    }

    /// <summary>Checks what a successful command was asked for.</summary>
    /// <param name="seconds">how long the effect may take after the command has returned</param>
    public async Task ExpectAsync(string effect, Func<Task<bool>> holds, int seconds = 5)
    {
        var output = Ending;
        if (await World.WaitAsync(seconds, holds))
            return;
        if (isDisturbed)
            AfterRound(async () => Judge(await World.WaitAsync(90, holds)));
        else
            Judge(false);

        void Judge(bool hasHeld)
        {
            if (!hasHeld)
                Report(Property.ExitCode, $"exit code 0, but not: {effect}", output);
        }
    }

    /// <summary>The version must be served now, and in all later rounds that do not change it.</summary>
    public async Task ExpectVersionAsync(string site, int version, int seconds = 5)
    {
        world.Versions[site] = version;
        await ExpectAsync($"{site} serves the requested version", () => world.ServesAsync(site, version), seconds);
    }

    public void AfterRound(Func<Task> action) => afterRound.Enqueue(action);

    /// <summary>Repeats a command after the round until it succeeds, to return to a known state.</summary>
    public void CleanUp(string command) => AfterRound(() => Hosts.EnsureAsync(command));

    public void Report(Property property, string kind, string detail) =>
        world.Violations.Add(property, $"{draw.Name}: {kind}", detail);

    private string Ending => string.Join(" | ", Site.Lines(Result.All).TakeLast(3));
}
