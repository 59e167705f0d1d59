using System.Globalization;

namespace Orchestrator.Tests.Unit.Simulation.Raft;

/// <summary>Runs one seed: checks Raft's safety while faults are injected, then its liveness after healing.</summary>
internal static class ConsensusSimulation
{
    /// <summary>A healed group must converge within this time.</summary>
    private const int LivenessTicks = 60 * World.ElectionTicks;

    private const int PollTicks = 5;

    /// <param name="size">The initial number of members.</param>
    /// <returns>The result. A failing seed is run again to trace its last events.</returns>
    public static SimulationResult Run(int seed, int size)
    {
        var result = Run(seed, size, isTraced: false);
        return result.Failure is null ? result : Run(seed, size, isTraced: true);
    }

    private static SimulationResult Run(int seed, int size, bool isTraced)
    {
        var world = new World(seed, size, isTraced);
        var result = new SimulationResult { Seed = seed, Size = size, World = world, Phase = "safety" };
        try
        {
            RunSafety(world);
            result = result with { Phase = "liveness" };
            RunLiveness(world);
            return result;
        }
        catch (Exception e)
        {
            // An exception of any type counts as a failure.
            return result with { Failure = e };
        }
    }

    private static void RunSafety(World world)
    {
        world.Begin();
        RunUntil(world, world.Profile.SafetyTicks * Timeline.Tick);
    }

    private static void RunLiveness(World world)
    {
        world.Heal();
        var end = world.Time.Now + (LivenessTicks * Timeline.Tick);
        while (ConvergenceChecker.Missing(world) is { } missing)
        {
            SafetyViolation.Unless(world.Time.Now < end, "liveness", () => string.Create(CultureInfo.InvariantCulture,
                $"{LivenessTicks} ticks after everything was healed: {missing}"));
            world.Operator.Repair();
            RunUntil(world, world.Time.Now + (PollTicks * Timeline.Tick));
        }
    }

    private static void RunUntil(World world, long time)
    {
        while (world.Time.Step(time))
        {
        }
    }
}

internal sealed record SimulationResult
{
    public required int Seed { get; init; }

    /// <summary>The initial number of members.</summary>
    public required int Size { get; init; }

    public required World World { get; init; }

    public required string Phase { get; init; }

    /// <summary>Null if no invariant was violated.</summary>
    public Exception? Failure { get; init; }

    public override string ToString() => ToString(lastEvents: 150);

    public string ToString(int lastEvents) => Failure is null
        ? $"seed {Seed}: fine"
        : $"seed {Seed} failed in the {Phase} phase: {Failure.Message}\nSEED={Seed} runs it again\n"
            + $"{World.Profile}\nlast events:\n{World.Trace?.Last(lastEvents)}\n{Failure}";
}
