using System.Security.Cryptography;
using Orchestrator.Control.Stacks;
using Orchestrator.Core.Serialization;

namespace Orchestrator.Control.Secrets;

public enum RotationSource
{
    Command,
    Deployment,
    Rollback,
}

/// <summary>Keeps a command's rotation of a secret until its stack's files change it, because the files may still
/// have a leaked value. A config gets no such protection, and follows the files. Pure.</summary>
public static class ManualRotations
{
    /// <summary>The version to store in place of the requested one. It may have the current content.</summary>
    public static SecretOrConfig Next(SecretOrConfig current, SecretOrConfig requested, RotationSource source)
    {
        if (current is not Secret || StackObjects.StackOf(current) is null)
            return requested;
        var (digest, isSame) = (DigestOf(requested), HaveSameContent(current, requested));
        if (source == RotationSource.Deployment)
            return Keeps(current, requested)
                ? current with { Labels = requested.Labels }
                : requested with { DeployedDigest = "", IsManual = isSame && current.IsManual };
        var deployed = current.DeployedDigest.Length > 0 ? current.DeployedDigest : DigestOf(current);
        return isSame ? requested : requested with
        {
            DeployedDigest = digest == deployed ? "" : deployed,
            IsManual = source == RotationSource.Command && digest != deployed,
        };
    }

    /// <summary>Whether a deployment of the desired content leaves the current one.</summary>
    public static bool Keeps(SecretOrConfig current, SecretOrConfig desired) =>
        current is Secret { IsManual: true } && current.DeployedDigest == DigestOf(desired);

    public static bool HaveSameContent(SecretOrConfig one, SecretOrConfig other) => DigestOf(one) == DigestOf(other);

    /// <param name="desired">has the content that was not applied</param>
    public static string Describe(StateSnapshot state, SecretOrConfig current, SecretOrConfig desired)
    {
        var name = current.Name;
        var command = FileVersions.Of(state, current).FirstOrDefault(old => HaveSameContent(old, desired)) is { } stored
            ? $"swarmnet secret rollback --to {stored.Number} {name}"
            : $"swarmnet secret update {name} FILE";
        return $"kept secret {name}, which a command has rotated. Put its new content into the files, or restore the "
            + $"earlier one: {command}{Namespaces.Flag(current.Namespace)}";
    }

    internal static string DigestOf(SecretOrConfig file) => Convert.ToHexString(SHA256.HashData(
        [file.IsTemplate ? (byte)1 : (byte)0, .. RecordSerializer.Serialize(file.Driver ?? new()), .. file.Data.Span]));
}
