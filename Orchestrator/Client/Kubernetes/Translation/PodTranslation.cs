using System.Globalization;
using System.Net;
using Orchestrator.Client.Kubernetes.Schema;
using Orchestrator.Client.Stacks;
using Orchestrator.Client.Stacks.Reading;
using Orchestrator.Core.Names;
using Orchestrator.Core.Options;

namespace Orchestrator.Client.Kubernetes.Translation;

internal static class PodTranslation
{
    private const long DefaultGraceSeconds = 30;
    private const int MaxNameLength = 63;

    public static void Apply(Workload workload, ObjectSet set, KeyFiles files, VolumeClaims claims)
    {
        var pod = workload.Pod;
        var regular = pod["containers"].Items;
        if (regular.Length == 0)
        {
            pod["containers"].Error("at least one container is required");
            return;
        }
        CheckNames(workload.Containers);
        var chosen = workload.PodAnnotations["kubectl.kubernetes.io/default-container"].Text;
        var main = Array.Find(regular, container => container["name"].Text == chosen) ?? regular[0];
        if (workload.IsJob && regular.Length > 1)
            pod["containers"].Warn($"the job ends with the container {main["name"].Text}. The others are sidecars, "
                + "which are restarted until then");

        var peers = Array.FindAll(regular, container => container != main);
        var volumes = new PodVolumes(workload, set, files, claims);
        var translation = new ContainerTranslation(workload, set, files, volumes);
        PodContainerDto[] others =
        [
            .. pod["initContainers"].Items.Select(container => TranslateAuxiliary(translation, container,
                container["restartPolicy"].Exists ? ContainerRole.Sidecar : ContainerRole.Init)),
            .. peers.Select(container => TranslateAuxiliary(translation, container, ContainerRole.Peer)),
        ];
        var task = workload.Service.TaskTemplate!;
        var spec = task.ContainerSpec = translation.Translate(main, ContainerRole.Main, workload.Options);
        task.Resources = ContainerResources.Of(main["resources"]);
        task.Pod = others.Length > 0 ? new PodDto { Containers = others } : null;
        if (peers.Length > 0)
            workload.Options.Set(WorkloadLabels.Peers, string.Join(',', peers.Select(peer => peer["name"].Text)), pod);
        spec.StopGracePeriod = (pod["terminationGracePeriodSeconds"].Number ?? DefaultGraceSeconds) * Quantity.Nano;
        // As container labels, a changed checksum annotation replaces the tasks, which charts rely on.
        spec.Labels = workload.PodAnnotations.Map.SetItems(workload.PodLabels);
        ApplyNetworking(workload, spec);
        ApplyPodOptions(workload, main);
        ApplyRuntime(workload, set, others);
        PullSecrets(workload, files);
        pod["os"].MarkRead("name"); // the schema allows only linux
    }

    private static PodContainerDto TranslateAuxiliary(
        ContainerTranslation translation, Field container, ContainerRole role)
    {
        var options = new OptionSet();
        var resources = ContainerResources.Of(container["resources"]);
        if (resources?.Reservations?.GenericResources is not null)
            container["resources"].Error("only the main container can have GPUs");
        return new PodContainerDto
        {
            Name = container["name"].Text,
            Kind = role == ContainerRole.Init ? PodContainerDto.Init : PodContainerDto.Sidecar,
            ContainerSpec = translation.Translate(container, role, options),
            Resources = resources,
            Options = options.Labels,
        };
    }

    private static void ApplyRuntime(Workload workload, ObjectSet set, PodContainerDto[] others)
    {
        var field = workload.Pod["runtimeClassName"];
        if (field.Text is not { Length: > 0 } name)
            return;
        var runtime = set.RuntimeHandlers.GetValueOrDefault(name, name);
        workload.Options.Set(IsolationOptions.Runtime, runtime, field);
        foreach (var container in others)
            container.Options = container.Options!.ToImmutableSortedDictionary(StringComparer.Ordinal)
                .SetItem(IsolationOptions.Runtime.Label, runtime);
    }

    private static void PullSecrets(Workload workload, KeyFiles files)
    {
        var (list, secrets) = (workload.Pod["imagePullSecrets"], new List<string>());
        foreach (var name in list.Items.Select(item => item["name"]).Where(name => name.Text is not null))
        {
            var file = files.TryUse(KeyFiles.Secret, name, ".dockerconfigjson")
                ?? files.TryUse(KeyFiles.Secret, name, ".dockercfg");
            if (file is null)
                name.Warn($"there is no Secret {Excerpt.Of(name.Text!)} with the key .dockerconfigjson, so private "
                    + "images need swarmnet login and --with-registry-auth");
            else
                secrets.Add(file.Name);
        }
        workload.Options.Set(WorkloadLabels.PullSecrets, secrets.Count > 0 ? string.Join(',', secrets) : null, list);
    }

    private static void CheckNames(Field[] containers)
    {
        var names = new HashSet<string>(StringComparer.Ordinal);
        foreach (var name in containers.Select(container => container["name"]))
            if (!ObjectNames.IsValid(name.Text!, MaxNameLength, "-"))
                name.Error($"use at most {MaxNameLength} lower-case letters, digits and hyphens");
            else if (!names.Add(name.Text!))
                name.Error($"another container is named {name.Text}");
    }

    private static void ApplyNetworking(Workload workload, ContainerSpecDto spec)
    {
        var pod = workload.Pod;
        if (workload.UsesHostNetwork)
        {
            workload.NeedsStopFirst = true;
        }
        else if (workload.Source.Kind == "StatefulSet")
        {
            spec.Hostname = workload.PodName;
        }
        else
        {
            spec.Hostname = HostnameOf(workload);
            workload.Options.Set(IdentityOptions.Subdomain, pod["subdomain"].Text, pod["subdomain"]);
        }
        if (pod["hostAliases"].Items is [_, ..] aliases)
            spec.Hosts =
                [.. aliases.Select(alias => string.Join(' ', [Address(alias["ip"]), .. alias["hostnames"].Texts]))];
        if (pod["dnsConfig"] is { Exists: true } dns)
            spec.DnsConfig = new DnsConfigDto
            {
                Nameservers = [.. dns["nameservers"].Items.Select(Address)],
                Search = dns["searches"].Texts,
                Options = [.. dns["options"].Items.Select(option =>
                    option["name"].Text + (option["value"].Text is { } value ? $":{value}" : ""))],
            };
        if (pod["securityContext"]["sysctls"].Items is [_, ..] sysctls)
            spec.Sysctls = sysctls.DistinctBy(sysctl => sysctl["name"].Text).ToImmutableSortedDictionary(
                sysctl => sysctl["name"].Text!, sysctl => sysctl["value"].Text ?? "", StringComparer.Ordinal);
    }

    private static string HostnameOf(Workload workload)
    {
        if (workload.Pod["hostname"].Text is { } name)
            return TemplateText.Escape(name);
        return workload.Source.Kind == "Pod" ? ObjectNames.OfHost(workload.PodName, MaxNameLength) : workload.PodName;
    }

    private static string Address(Field field)
    {
        if (!IPAddress.TryParse(field.Text, out _))
            field.Error("expected an IP address");
        return field.Text ?? "";
    }

    private static void ApplyPodOptions(Workload workload, Field main)
    {
        var (pod, options) = (workload.Pod, workload.Options);
        options.Set(PodOptions.MainName, main["name"].Text, main["name"]);
        options.SetFlag(PodOptions.SharesPid, pod["shareProcessNamespace"]);
        options.Set(ServiceOptions.HostPid, pod["hostPID"].IsTrue ? "host" : null, pod["hostPID"]);
        if (pod["hostPID"].IsTrue)
            pod["hostPID"].Warn("tasks run only on nodes whose daemon has --allow-host-access host-pid");
        var group = pod["securityContext"]["fsGroup"];
        options.Set(ContainerOptions.FsGroup, group.Number?.ToString(CultureInfo.InvariantCulture), group);
        Bandwidth(NetworkPolicyOptions.BandwidthIn, workload.PodAnnotations["kubernetes.io/ingress-bandwidth"]);
        Bandwidth(NetworkPolicyOptions.BandwidthOut, workload.PodAnnotations["kubernetes.io/egress-bandwidth"]);
        foreach (var (key, annotation) in workload.PodAnnotations.Entries)
            if (key.Contains(".security.alpha.kubernetes.io/", StringComparison.Ordinal)
                || key.Contains(".security.beta.kubernetes.io/", StringComparison.Ordinal))
                if (annotation.Text is not ("runtime/default" or "docker/default"))
                    annotation.Error("is not supported: set the profile in securityContext");

        void Bandwidth(ServiceOption option, Field rate) =>
            options.Set(option, Quantity.Of(rate) is { } bits ? $"{bits / 1000}kbit" : null, rate);
    }
}
