using Orchestrator.Core.Plugins;

namespace Orchestrator.Manager.Api.Plugins;

/// <summary>Builds a plugin's DTO from its stored settings and the status that each node reports. Pure.</summary>
internal static class PluginMapper
{
    public const string Refuse = "refuse";
    public const string Allow = "allow";

    public static ClusterPluginDto ToDto(PluginRecord record, ImmutableArray<NodePlugins> nodes)
    {
        PluginManifest[] manifests = [.. nodes.Select(node => node.Of(record.Name).Manifest).OfType<PluginManifest>()];
        var manifest = manifests.FirstOrDefault();
        var extensionPoints = record.Enabled || manifest is null ? record.Points : manifest.Points;
        var ifEnabled = record with { Enabled = true, Points = extensionPoints };
        var declared = manifest?.Settings ?? [];
        var undeclared = record.Settings.Keys.Except(declared.Select(setting => setting.Name))
            .Select(name => new PluginSetting { Name = name, Description = "Not declared by the manifest" });
        return new ClusterPluginDto
        {
            Name = record.Name,
            Version = manifest?.Version ?? "",
            Author = manifest?.Author ?? "",
            Description = manifest?.Description ?? "",
            ExtensionPoints = PluginTerms.Of(extensionPoints),
            Enabled = record.Enabled,
            Timeout = record.Timeout.Ticks * TimeSpan.NanosecondsPerTick,
            OnFailure = record.FailsOpen ? Allow : Refuse,
            Settings = [.. declared.Concat(undeclared).Select(setting => ToDto(setting, record, manifests))],
            Nodes =
            [
                .. from node in nodes
                   let isNeeded = ifEnabled.RunsOn(node.Node.Spec.Role)
                   let report = StatusOf(record, node)
                   where isNeeded || report.Manifest is not null || report.Phase == PluginPhase.Invalid
                   select new PluginNodeDto
                   {
                       NodeID = node.Node.Id.Value, Hostname = node.Node.Description.Hostname, Needed = isNeeded,
                       Version = report.Manifest?.Version ?? "", State = PluginTerms.Of(report.Phase),
                       Error = report.Error, Restarts = report.Restarts, Since = report.Since,
                   },
            ],
        };
    }

    /// <summary>A node that has not applied the latest settings counts as starting, whatever it reports.</summary>
    public static PluginReport StatusOf(PluginRecord record, NodePlugins node)
    {
        var report = node.Of(record.Name);
        var isOutdated = record.RunsOn(node.Node.Spec.Role) && report.Manifest is not null
            && report.RecordVersion < record.Meta.Version;
        return isOutdated
            ? new PluginReport { Name = record.Name, Manifest = report.Manifest, Phase = PluginPhase.Starting }
            : report;
    }

    private static PluginSettingDto ToDto(PluginSetting setting, PluginRecord record, PluginManifest[] manifests)
    {
        var isSecret = record.SecretSettings.Contains(setting.Name)
            || manifests.Any(manifest => PluginSettings.IsSecret(manifest, record, setting.Name));
        return new PluginSettingDto
        {
            Name = setting.Name, Description = setting.Description, Default = setting.Default,
            Required = setting.Required, Secret = isSecret, IsSet = record.Settings.ContainsKey(setting.Name),
            Value = isSecret ? null : record.Settings.GetValueOrDefault(setting.Name),
        };
    }
}
