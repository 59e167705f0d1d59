using MessagePack;

namespace Orchestrator.Control.Usage;

/// <summary>The wire format of a <see cref="UsageSnapshot"/>, which the leader sends to other managers.</summary>
[MessagePackObject]
public sealed record UsageTransfer
{
    [Key(0)] public DateTimeOffset At { get; init; }

    [Key(1)] public TimeSpan Period { get; init; }

    [Key(2)] public ImmutableArray<TransferredNode> Nodes { get; init; } = [];

    [Key(3)] public ImmutableArray<TransferredAverage> Averages { get; init; } = [];

    [Key(4)] public ImmutableArray<RequestSample> Requests { get; init; } = [];

    [Key(5)] public bool HasAllRequests { get; init; }

    public static UsageTransfer Of(UsageSnapshot snapshot) => new()
    {
        At = snapshot.At,
        Period = snapshot.Period,
        Nodes =
        [
            .. snapshot.Nodes.Select(pair => new TransferredNode
            {
                Node = pair.Key, At = pair.Value.At, Report = pair.Value.Report, Prediction = pair.Value.Predicted,
            }),
        ],
        Averages =
            [.. snapshot.Averages.Select(pair => new TransferredAverage { Service = pair.Key, Rates = pair.Value })],
        Requests = [.. snapshot.Requests.Values],
        HasAllRequests = snapshot.HasAllRequests,
    };

    public UsageSnapshot ToSnapshot() => new()
    {
        At = At,
        Period = Period,
        Nodes = Nodes.ToDictionary(
            row => row.Node, row => new NodeSample(row.At, row.Report) { Predicted = row.Prediction }),
        Averages = Averages.ToDictionary(row => row.Service, row => row.Rates),
        Requests = Requests.ToDictionary(row => row.ServiceId),
        HasAllRequests = HasAllRequests,
    };
}

[MessagePackObject]
public sealed record TransferredNode
{
    [Key(0)] public required NodeId Node { get; init; }

    [Key(1)] public DateTimeOffset At { get; init; }

    [Key(2)] public required UsageReport Report { get; init; }

    /// <inheritdoc cref="NodeSample.Predicted"/>
    [Key(3)] public UsageRates? Prediction { get; init; }
}

/// <summary>The typical resource usage of one task of a service.</summary>
[MessagePackObject]
public sealed record TransferredAverage
{
    [Key(0)] public required ServiceId Service { get; init; }

    [Key(1)] public required UsageRates Rates { get; init; }
}
