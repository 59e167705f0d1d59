using System.Collections.Frozen;
using System.Text;
using System.Text.Json;
using System.Text.Json.Nodes;

namespace Orchestrator.Manager.Api.Plugins.Reviews;

/// <summary>
/// The engine ignores the case of field names, and older ones read host settings at the top level too. A plugin that
/// checks <c>HostConfig.Privileged</c> would miss those spellings, so requests are normalized. Pure.
/// </summary>
internal static class ContainerFieldNames
{
    private static readonly FrozenSet<string> ConfigFields = SetOf(
        "Hostname Domainname User AttachStdin AttachStdout AttachStderr ExposedPorts Tty OpenStdin StdinOnce Env Cmd "
        + "Healthcheck ArgsEscaped Image Volumes WorkingDir Entrypoint NetworkDisabled MacAddress OnBuild Labels "
        + "StopSignal StopTimeout Shell HostConfig NetworkingConfig");

    private static readonly FrozenSet<string> HostFields = SetOf(
        "Binds ContainerIDFile LogConfig NetworkMode PortBindings RestartPolicy AutoRemove VolumeDriver VolumesFrom "
        + "ConsoleSize Annotations CapAdd CapDrop CgroupnsMode Dns DnsOptions DnsSearch ExtraHosts GroupAdd IpcMode "
        + "Cgroup Links OomScoreAdj PidMode Privileged PublishAllPorts ReadonlyRootfs SecurityOpt StorageOpt Tmpfs "
        + "UTSMode UsernsMode ShmSize Sysctls Runtime Isolation CpuShares Memory NanoCpus CgroupParent BlkioWeight "
        + "BlkioWeightDevice BlkioDeviceReadBps BlkioDeviceWriteBps BlkioDeviceReadIOps BlkioDeviceWriteIOps "
        + "CpuPeriod CpuQuota CpuRealtimePeriod CpuRealtimeRuntime CpusetCpus CpusetMems Devices DeviceCgroupRules "
        + "DeviceRequests KernelMemory KernelMemoryTCP MemoryReservation MemorySwap MemorySwappiness OomKillDisable "
        + "PidsLimit Ulimits CpuCount CpuPercent IOMaximumIOps IOMaximumBandwidth Mounts MaskedPaths ReadonlyPaths "
        + "Init");

    private static readonly FrozenSet<string> Known = SetOf(
        string.Join(' ', ConfigFields.Concat(HostFields))
        + " Type Source Target ReadOnly Consistency BindOptions VolumeOptions TmpfsOptions ImageOptions Propagation "
        + "NonRecursive CreateMountpoint ReadOnlyNonRecursive ReadOnlyForceRecursive NoCopy Subpath DriverConfig Name "
        + "Options SizeBytes Mode Config MaximumRetryCount HostIp HostPort PathOnHost PathInContainer "
        + "CgroupPermissions Driver Count DeviceIDs Capabilities Soft Hard Path Weight Rate Test Interval Timeout "
        + "StartPeriod StartInterval Retries EndpointsConfig IPAMConfig IPv4Address IPv6Address LinkLocalIPs Aliases "
        + "DriverOpts GwPriority NetworkID");

    /// <summary>Objects whose keys are data.</summary>
    private static readonly FrozenSet<string> Maps = SetOf(
        "Labels Volumes ExposedPorts PortBindings Annotations StorageOpt Tmpfs Sysctls Options Config DriverOpts "
        + "EndpointsConfig");

    /// <param name="isCreation">the body contains a <c>HostConfig</c>; an update's body is itself one</param>
    /// <returns>a copy with the names of Docker's API reference</returns>
    /// <exception cref="ApiException">the body is ambiguous</exception>
    public static JsonObject Normalize(JsonObject body, bool isCreation)
    {
        var normal = Copy(body, isMap: false)!.AsObject();
        foreach (var (name, value) in isCreation ? normal : [])
            if (HostFields.Contains(name) && !IsEmpty(value))
                throw ApiException.Bad($"{name}: this field belongs in HostConfig");
        return normal;
    }

    private static JsonNode? Copy(JsonNode? node, bool isMap)
    {
        if (node is JsonArray items)
            return new JsonArray([.. items.Select(item => Copy(item, isMap: false))]);
        if (node is not JsonObject fields)
            return node?.DeepClone();
        var copy = new JsonObject();
        foreach (var (key, value) in fields)
        {
            // The engine's case folding also covers a few non-ASCII letters.
            if (!isMap && !Ascii.IsValid(key))
                throw ApiException.Bad("the request has a field name that is not ASCII");
            var name = !isMap && Known.TryGetValue(key, out var known) ? known : key;
            if (!copy.TryAdd(name, Copy(value, !isMap && Maps.Contains(name))))
                throw ApiException.Bad($"{name}: the field is given twice");
        }
        return copy;
    }

    private static bool IsEmpty(JsonNode? value) => value is null or JsonArray { Count: 0 } or JsonObject { Count: 0 }
        || value.GetValueKind() == JsonValueKind.False || value.ToJsonString() is "0" or "\"\"";

    private static FrozenSet<string> SetOf(string names) =>
        names.Split(' ').ToFrozenSet(StringComparer.OrdinalIgnoreCase);
}
