using Orchestrator.Manager.Clustering;

namespace Orchestrator.Tests.Support.Builders;

/// <summary>A manager group whose status the test sets. Initially this node is the only member.</summary>
internal sealed class FakeGroup : IManagerGroup
{
    public GroupStatus Status { get; set; } = Of(FakeNode.Id.Value, Member(FakeNode.Id.Value));

    /// <summary>The number of requested key rotations.</summary>
    public int Rotations { get; private set; }

    public Task RotateKeyAsync(CancellationToken ct)
    {
        Rotations++;
        return Task.CompletedTask;
    }

    /// <summary>The result of each leadership transfer.</summary>
    public string? TransferProblem { get; set; }

    public Task<string?> TransferLeadershipAsync(CancellationToken ct) => Task.FromResult(TransferProblem);

    /// <summary>A member's address ends with the last digit in its name.</summary>
    public static GroupMember Member(string node, bool isReachable = true, bool votes = true) => new(
        new NodeId(node), $"10.0.0.{node.Last(char.IsAsciiDigit)}:2377", votes, isReachable, isReachable ? "" : "refused");

    public static GroupStatus Of(string? leader, params GroupMember[] members)
    {
        var voters = members.Where(member => member.IsVoter).ToArray();
        return new GroupStatus
        {
            Leader = leader is null ? null : new NodeId(leader),
            Members = [.. members],
            FaultTolerance = voters.Count(member => member.IsReachable) - ((voters.Length / 2) + 1),
        };
    }
}
