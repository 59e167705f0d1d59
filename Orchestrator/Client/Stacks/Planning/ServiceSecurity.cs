using Orchestrator.Client.Stacks.Reading;
using Orchestrator.Core.Options;

namespace Orchestrator.Client.Stacks.Planning;

/// <summary>The keys <c>security_opt</c>, <c>privileged</c>, <c>devices</c>, <c>pid</c> and <c>runtime</c>.</summary>
internal sealed record ServiceSecurity(PrivilegesDto? Privileges, IReadOnlyDictionary<string, string> Labels)
{
    public static ServiceSecurity Of(Section service, SourceFiles sources)
    {
        var options = Options(service, sources);
        var labels = new SortedDictionary<string, string>(StringComparer.Ordinal);
        if (options.AppArmorProfile.Length > 0)
            labels[ServiceOptions.AppArmorProfile.Label] = options.AppArmorProfile;
        if (service.Flag("privileged") == true)
            labels[ServiceOptions.Privileged.Label] = "true";
        if (service.Find("pid") is YamlText { Text: "host" })
            labels[ServiceOptions.HostPid.Label] = "host";
        else
            service.Ignore("pid", "only pid: host is supported");
        if (service.Text("runtime") is { Length: > 0 } runtime)
            labels[IsolationOptions.Runtime.Label] = runtime;
        if (Devices(service) is { Length: > 0 } devices)
            labels[ServiceOptions.Devices.Label] = devices;
        return new ServiceSecurity(options.Privileges, labels);
    }

    private static SecurityOptions Options(Section service, SourceFiles sources)
    {
        const string key = "security_opt";
        var options = new SecurityOptions();
        foreach (var option in service.Texts(key))
            try
            {
                var (location, folder) = (option.Location, option.Location.Source.Folder);
                if (!options.Add(option.Text, path => sources.ReadText(sources.FullPath(path, folder), location)))
                    service.Warning(
                        key, $"\"{Excerpt.Of(option.Text)}\" has no effect: use {SecurityOptions.Syntax}", location);
            }
            catch (FormatException e)
            {
                service.Error(key, $"\"{Excerpt.Of(option.Text)}\": {e.Message}", option.Location);
            }
        return options;
    }

    private static string Devices(Section service)
    {
        const string key = "devices";
        // By container path: the entry of a later file replaces that of an earlier one.
        var devices = new OrderedDictionary<string, string>(StringComparer.Ordinal);
        foreach (var item in service.Items(key))
        {
            var text = (item as YamlText)?.Text ?? service.Of(item, service.PathOf(key))?.ReadAll(LongForm);
            if (text is null)
                continue;
            if (HostDeviceMapping.Parse(text) is { } device)
                devices[device.Target] = text;
            else if (text is [not '/', ..] && text.Contains('=', StringComparison.Ordinal))
                service.Warning(key, $"the CDI device \"{Excerpt.Of(text)}\" has no effect: use a path", item.Location);
            else
                service.Error(key, $"\"{Excerpt.Of(text)}\": expected {HostDeviceMapping.Syntax}", item.Location);
        }
        return string.Join(',', devices.Values);
    }

    private static string LongForm(Section device)
    {
        string?[] parts = [device.Text("source") ?? "", device.Text("target"), device.Text("permissions")];
        return string.Join(':', parts.OfType<string>());
    }
}
