namespace Orchestrator.Control.Scheduling.Loads;

/// <summary>A node's predicted usage, and its score for the usage (load-aware) strategy. Lower is better.</summary>
internal sealed class NodeLoad
{
    /// <summary>The score of a node that uses all of one resource.</summary>
    public const long Full = 1_000_000;

    public const long OnePercent = Full / 100;

    /// <summary>Nodes do not report the speed of their links. This is 1 Gbit/s.</summary>
    private const long LinkSpeed = 125_000_000;

    /// <summary>The score is the busiest resource's utilization, plus this fraction of the other two.</summary>
    private const double OthersWeight = 0.1;

    private readonly double _perCpu;
    private readonly double _perByte;
    private readonly double _cpuWeight;
    private readonly double _memoryWeight;
    private readonly double _networkWeight;

    public NodeLoad(Node node, ResourceWeights weights)
    {
        // The whole host, without reserve and overcommit: the samples include processes that are not tasks.
        var resources = node.Description.Resources;
        Capacity = new(
            resources.NanoCpus > 0 ? resources.NanoCpus : LoadVector.Core,
            resources.MemoryBytes > 0 ? resources.MemoryBytes : 1L << 30, LinkSpeed, LinkSpeed);
        Weight = UsageOptions.WeightOf(node);
        // The weights are relative: the largest counts as 1, before the division by the node's weight.
        var scale = Weight * Math.Max(weights.Cpu, Math.Max(weights.Memory, weights.Network));
        (_cpuWeight, _memoryWeight) = (weights.Cpu / scale, weights.Memory / scale);
        _networkWeight = weights.Network / scale / LinkSpeed;
        (_perCpu, _perByte) = (1.0 / Capacity.Cpu, 1.0 / Capacity.Memory);
    }

    public LoadVector Capacity { get; }

    /// <summary>Set by the operator. It divides the score, so a node with a higher weight gets more load.</summary>
    public double Weight { get; }

    public LoadPredictor Predictor { get; } = new();

    /// <summary>The predicted usage before the placements of the current scheduling cycle.</summary>
    public LoadVector Baseline { get; set; }

    /// <summary>The part of the baseline that is guessed, because those services were never sampled.</summary>
    public LoadVector Guessed { get; set; }

    /// <summary>The usage including those placements.</summary>
    public LoadVector Used { get; set; }

    public long ScoreWith(LoadVector added) => ScoreOf(Used + added);

    /// <summary>The low estimate: the lower of the smoothed and the latest usage, without the guessed usage of services
    /// that have no samples. Neither a spike nor a guess should cause a task to be moved.</summary>
    public long LowScoreWith(LoadVector added) => LowScoreOf(Used + added);

    public long LowScoreWithout(LoadVector removed) => LowScoreOf(Used - removed);

    /// <summary>The high estimate: the higher of the smoothed and the latest usage.</summary>
    public long HighScoreWith(LoadVector added) => ScoreOf(Used + added + Predictor.HighMargin);

    private long LowScoreOf(LoadVector used) => ScoreOf(used - Predictor.LowMargin - Guessed);

    private long ScoreOf(LoadVector used)
    {
        var cpu = Weighted(used.Cpu * _perCpu, _cpuWeight);
        var memory = Weighted(used.Memory * _perByte, _memoryWeight);
        var network = _networkWeight * used.Network;
        var busiest = Math.Max(cpu, Math.Max(memory, network));
        return (long)((Full * Math.Min(1e9, busiest + (OthersWeight * (cpu + memory + network - busiest)))) + 0.5);
    }

    /// <summary>Applies a weight to a resource's utilization. With a small weight, a saturated node would never score
    /// as full, and would attract tasks forever. So the result has a floor that rises from 0 at 75% utilization to 1 at
    /// 100%, and equals the utilization above that.</summary>
    private static double Weighted(double utilization, double weight) =>
        weight == 0 ? 0 : Math.Max(utilization * weight, Math.Min(utilization, (4 * utilization) - 3));
}
