using Orchestrator.Client.Transport;

namespace Orchestrator.Client.Commands.Machines;

/// <summary>The hosts of one command. A host that fails is reported and left out of all later steps.</summary>
internal sealed class MachineGroup : IDisposable
{
    public const string DryRunFlag = "--dry-run";

    private const int MaxParallel = 10;

    private readonly Invocation _cli;
    private readonly Lock _printLock = new();

    public MachineGroup(Invocation cli, IEnumerable<SshAddress> addresses)
    {
        _cli = cli;
        All = [.. addresses.Distinct().Select(address => new Machine(address, cli.Context, Print))];
    }

    public IReadOnlyList<Machine> All { get; }

    public IEnumerable<Machine> Working => All.Where(machine => machine.Failure is null);

    public bool IsDryRun => _cli.IsOn(DryRunFlag);

    /// <summary>Logs in to one host at a time, because ssh and sudo may prompt on the terminal.</summary>
    public async Task ConnectAsync(CancellationToken ct)
    {
        await InOrderAsync(All, machine => machine.ConnectAsync(ct));
        // After the prompts of ssh: the runtime keeps the terminal's echo off once it has read a password.
        await InOrderAsync(All, machine => machine.LoginAsync(ct));
        await InParallelAsync(All, machine => machine.InspectAsync(locks: !IsDryRun, ct), ct);
    }

    public async Task InOrderAsync(IEnumerable<Machine> machines, Func<Machine, Task> step)
    {
        foreach (var machine in machines)
            await TryAsync(machine, () => step(machine));
    }

    /// <summary>Runs a step on one host at a time, and throws at the first failure.</summary>
    /// <param name="consequence">takes the names of the hosts that remain, and returns the error's advice</param>
    public async Task UntilFailureAsync(
        IReadOnlyList<Machine> order, Func<Machine, Task> step, Func<string, string?> consequence)
    {
        foreach (var (at, machine) in order.Index())
        {
            await TryAsync(machine, () => step(machine));
            ThrowIfFailed(consequence(string.Join(", ", order.Skip(at + 1).Select(next => next.Name))));
        }
    }

    public Task PlanEachAsync(Action<Machine> plan) => InOrderAsync(All, machine =>
    {
        plan(machine);
        return Task.CompletedTask;
    });

    public void PrintSteps(IEnumerable<Machine> machines, Func<Machine, IEnumerable<string>> stepsOf)
    {
        foreach (var machine in machines)
            foreach (var step in stepsOf(machine))
                _cli.Out.WriteLine($"{machine.Name}: {step}");
    }

    public Task InParallelAsync(IEnumerable<Machine> machines, Func<Machine, Task> step, CancellationToken ct) =>
        Parallel.ForEachAsync(
            machines, new ParallelOptions { MaxDegreeOfParallelism = MaxParallel, CancellationToken = ct },
            async (machine, _) => await TryAsync(machine, () => step(machine)));

    public async Task TryAsync(Machine machine, Func<Task> step)
    {
        try
        {
            if (machine.Failure is null)
                await step();
        }
        catch (CliException e)
        {
            machine.Failure = e;
            lock (_printLock)
                new CliException(e.ExitCode, $"{machine.Name}: {e.Message}", e.Where, e.Fix).WriteTo(_cli.Error);
        }
    }

    public void ThrowIfFailed(string? consequence = null)
    {
        if (All.Except(Working).ToList() is [var first, ..] failed)
            throw new CliException(
                first.Failure!.ExitCode,
                $"{failed.Count} of {All.Count} hosts failed: {string.Join(", ", failed.Select(host => host.Name))}",
                null, consequence);
    }

    public void Dispose()
    {
        foreach (var machine in All)
            machine.Dispose();
    }

    private void Print(string line)
    {
        lock (_printLock)
            _cli.Error.WriteLine(line);
    }
}
