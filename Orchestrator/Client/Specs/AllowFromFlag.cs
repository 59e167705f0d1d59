using Orchestrator.Core.Options;

namespace Orchestrator.Client.Specs;

/// <summary>
/// The flags for the list of services that may call a service, as in a NetworkPolicy. Removing the last entry leaves
/// the keyword <c>none</c>, which denies all. Removing <c>none</c> deletes the list, which allows all.
/// </summary>
internal static class AllowFromFlag
{
    private static ServiceOption Option => NetworkPolicyOptions.AllowFrom;

    public static ListFlag Create() => OptionListFlags.FlagOf(Option) with
    {
        RemoveHelp = "an allowed service; removing the last one leaves none, and removing none allows all",
        Key = item => item.ToLowerInvariant(),
        Matches = (text, item) =>
            text.Equals(text.Contains(':') ? item : item.Split(':')[0], StringComparison.OrdinalIgnoreCase),
        Set = Write,
    };

    private static void Write(ServiceSpecDto spec, IReadOnlyList<string>? items)
    {
        var wasNone = OptionListFlags.Read(spec, Option) is [CallerName.None];
        spec.Labels = OptionFlags.With(spec.Labels, Option, items switch
        {
            null or [] => wasNone ? "" : CallerName.None,
            [CallerName.None, _, ..] when wasNone => string.Join(',', items.Skip(1)),
            _ => string.Join(',', items),
        });
    }
}
