using Orchestrator.Core.Names;
using Orchestrator.Core.Options;

namespace Orchestrator.Core.Model;

/// <summary>The option <c>swarmnet.single-writer</c>, which is like the access mode ReadWriteOncePod. Pure.</summary>
public static class SingleWriter
{
    public const string None = "none";

    /// <summary>Mount targets, or no targets for <see cref="None"/>.</summary>
    internal static OptionType<ImmutableArray<string>> Type { get; } = new("target|none", Parse)
    {
        Empty = [],
        FlagKind = FlagKind.List,
        Normalize = text => text.Length == 0 ? text : OptionTypes.Validated(text, Parse),
    };

    /// <summary>The label replaces all default claims.</summary>
    public static ImmutableArray<WriterClaim> ClaimsOf(ServiceSpec spec, ResolvedDefaults defaults) =>
        ServiceOptions.SingleWriter.IsSet(spec)
            ? [.. ServiceOptions.SingleWriter.Of(spec).Select(Declared)]
            : defaults.Claims;

    public static IEnumerable<Mount> MountsOf(TaskTemplate template, WriterClaim claim)
    {
        if (claim.Target.Length == 0)
            return WritableMounts.Of(template);
        var mounts = claim.IsDeclared
            ? WritableMounts.Of(template)
            : WritableMounts.Of(template.PodContainer(claim.Container)?.Container ?? template.Container);
        return mounts.Where(mount => MountSources.Normalize(mount.Target) == MountSources.Normalize(claim.Target));
    }

    /// <returns>an error if the label names a target that is not a writable mount; otherwise null</returns>
    public static string? Conflict(ServiceSpec spec) => ServiceOptions.SingleWriter.Of(spec)
        .Where(target => !MountsOf(spec.Template, Declared(target)).Any())
        .Select(target => $"{ServiceOptions.SingleWriter.DisplayName}: {target} is not the target of a writable named "
            + "volume or bind mount: name such a target, or remove the label")
        .FirstOrDefault();

    private static WriterClaim Declared(string target) =>
        new() { Target = target, Scope = ClaimScope.All, IsDeclared = true };

    private static ParsedValue<ImmutableArray<string>> Parse(string text)
    {
        var items = OptionTypes.SplitItems(text, allowsCommas: false);
        if (items is [None])
            return new([]);
        return items.Length > 0 && items.All(item => item.StartsWith('/'))
            ? new([.. items])
            : new([], "mount targets such as /var/lib/data, or none");
    }
}
