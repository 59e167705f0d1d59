using Orchestrator.Client.Kubernetes.Schema;
using Orchestrator.Core.Options;

namespace Orchestrator.Client.Kubernetes.Translation;

internal enum ContainerRole
{
    Main,
    Init,

    /// <summary>An init container with the restart policy Always.</summary>
    Sidecar,

    /// <summary>A non-main entry of <c>containers</c>. It becomes a sidecar but must not delay the main one.</summary>
    Peer,
}

internal sealed class FileReferences
{
    public List<SecretReferenceDto> Secrets { get; } = [];

    public List<ConfigReferenceDto> Configs { get; } = [];

    public void Add(KeyFile file, string target, uint mode)
    {
        var fileTarget = new FileTargetDto { Name = target, Uid = "0", Gid = "0", Mode = mode };
        if (file.Kind == KeyFiles.Secret)
            Secrets.Add(new SecretReferenceDto { SecretName = file.Name, File = fileTarget });
        else
            Configs.Add(new ConfigReferenceDto { ConfigName = file.Name, File = fileTarget });
    }
}

internal sealed class ContainerTranslation(Workload workload, ObjectSet set, KeyFiles files, PodVolumes volumes)
{
    public ContainerSpecDto Translate(Field container, ContainerRole role, OptionSet options)
    {
        var spec = new ContainerSpecDto
        {
            Image = container["image"].Text,
            Command = container["command"].Texts is [_, ..] command ? command : null,
            Args = container["args"].Texts is [_, ..] args ? args : null,
            Dir = container["workingDir"].Text,
            Tty = container["tty"].IsTrue,
            OpenStdin = container["stdin"].IsTrue,
            StopSignal = container["lifecycle"]["stopSignal"].Text,
            Healthcheck = new HealthcheckDto { Test = ["NONE"] },
        };
        if (spec.Dir is [not '/', ..])
            container["workingDir"].Error("expected an absolute path");
        if (spec.Image!.Contains("{{", StringComparison.Ordinal))
            container["image"].Error("contains a template: render the file first, as with helm template");
        else if (spec.Image.Contains('$'))
            container["image"].Error("variables are not expanded in manifests: replace them first, as with envsubst");
        else if (spec.Image.Any(char.IsWhiteSpace))
            container["image"].Error("an image reference cannot contain spaces");
        var references = new FileReferences();
        new ContainerEnvironment(workload, container, set, files).Apply(spec, references, options);
        spec.Mounts = volumes.Mount(container, references);
        spec.Secrets = references.Secrets.Count > 0 ? references.Secrets : null;
        spec.Configs = references.Configs.Count > 0 ? references.Configs : null;
        options.Set(ServiceOptions.Pull, PullPolicy(container), container);
        ContainerSecurity.Apply(container["securityContext"], workload.Pod["securityContext"], spec, options);
        AddHostPorts(container);
        if (role != ContainerRole.Init)
        {
            ContainerProbes.Apply(container, role, options);
            var preStop = container["lifecycle"]["preStop"];
            if (preStop["exec"]["command"].Texts is [_, ..] stop)
                options.Set(PodOptions.PreStop, OptionSet.JsonArray(stop), preStop);
            options.SetSeconds(PodOptions.PreStopSleep, preStop["sleep"]["seconds"]);
        }
        return spec;
    }

    private static string PullPolicy(Field container)
    {
        var name = container["image"].Text!.Split('/')[^1];
        var isLatest = !name.Contains(':') || name.EndsWith(":latest", StringComparison.Ordinal);
        return container["imagePullPolicy"].Text switch
        {
            "Never" => "never",
            "Always" => "always",
            null when isLatest => "always",
            _ => "missing",
        };
    }

    private void AddHostPorts(Field container)
    {
        foreach (var port in container["ports"].Items)
        {
            var (target, protocol) = (PortNumbers.Of(port["containerPort"]), PortNumbers.Protocol(port));
            var (published, address, _) = (port["hostPort"], port["hostIP"].Text, port["name"]);
            if (published.Number is null or 0 || workload.UsesHostNetwork)
                continue;
            workload.NeedsStopFirst = true;
            workload.Ports.Add(new PortConfigDto
            {
                Protocol = protocol, TargetPort = target, PublishedPort = PortNumbers.Of(published),
                PublishMode = "host", HostIp = address,
            });
        }
    }
}

internal static class PortNumbers
{
    public static uint Of(Field field) => Checked(field.Number, field);

    public static uint Checked(long? number, Field source)
    {
        if (number is >= 1 and <= ushort.MaxValue)
            return (uint)number;
        source.Error($"expected a port from 1 to 65535, not {number}");
        return 1;
    }

    public static string Protocol(Field port) => port["protocol"].Text?.ToLowerInvariant() ?? "tcp";
}
