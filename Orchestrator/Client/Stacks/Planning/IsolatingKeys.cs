using Orchestrator.Client.Stacks.Reading;

namespace Orchestrator.Client.Stacks.Planning;

/// <summary>Finds the settings without which a service would be less isolated, and that cannot be applied. The managers
/// refuse them: see <see cref="Core.Model.UnappliedKeys"/>. Ignoring a setting that shares a namespace or lifts a
/// restriction only confines the service more, so that gets a warning.</summary>
internal static class IsolatingKeys
{
    private const string BridgeOption = "com.docker.network.bridge.";

    /// <param name="service">a service, an init container or a sidecar</param>
    public static IEnumerable<string> Of(Section service)
    {
        if (ValueOf(service, "userns_mode") is not ("" or "host"))
            yield return "userns_mode";
        if (ValueOf(service, "cgroup_parent") is not "")
            yield return "cgroup_parent";
        if (ValueOf(service, "ipc") is "none")
            yield return "ipc";
        if (ValueOf(service, "isolation") is not ("" or "default" or "process"))
            yield return "isolation";
        if (service.Texts("security_opt").Any(option => !SecurityOptions.IsKnownToDocker(option.Text)))
            yield return "security_opt";
    }

    /// <param name="options">of a network with the driver <c>bridge</c>, which becomes an overlay network</param>
    public static bool Isolate(IReadOnlyDictionary<string, string>? options) => options?.Any(option =>
        option.Key.StartsWith(BridgeOption, StringComparison.Ordinal) && option.Key[BridgeOption.Length..] switch
        {
            "enable_icc" or "enable_ip_masquerade" => option.Value.ToUpperInvariant() is "FALSE" or "F" or "0",
            "host_binding_ipv4" => option.Value is not ("" or "0.0.0.0" or "::"),
            "gateway_mode_ipv4" or "gateway_mode_ipv6" => option.Value is "isolated" or "routed",
            _ => false,
        }) == true;

    private static string ValueOf(Section service, string key) => (service.Find(key) as YamlText)?.Text ?? "";
}
