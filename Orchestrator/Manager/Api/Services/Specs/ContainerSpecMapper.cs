using Orchestrator.Manager.Api.Common;
using Orchestrator.Manager.Api.Secrets;

namespace Orchestrator.Manager.Api.Services.Specs;

internal static class ContainerSpecMapper
{
    private const string DefaultIsolation = "default";

    public static ContainerSpec FromDto(ContainerSpecDto dto)
    {
        if (dto.Isolation is not (null or "" or DefaultIsolation))
            throw ApiException.Bad($"ContainerSpec.Isolation: only '{DefaultIsolation}' exists on Linux");
        return new ContainerSpec
        {
            Image = dto.Image ?? "",
            Labels = Wire.Strings(dto.Labels),
            Command = Wire.Strings(dto.Command),
            Args = Wire.Strings(dto.Args),
            Hostname = dto.Hostname ?? "",
            Env = Wire.Strings(dto.Env),
            Dir = dto.Dir ?? "",
            User = dto.User ?? "",
            Groups = Wire.Strings(dto.Groups),
            Init = dto.Init,
            StopSignal = dto.StopSignal ?? "",
            StopGracePeriod = Wire.Time(dto.StopGracePeriod, "ContainerSpec.StopGracePeriod"),
            Tty = dto.Tty,
            OpenStdin = dto.OpenStdin,
            ReadOnly = dto.ReadOnly,
            Mounts = Wire.List(dto.Mounts, MountMapper.FromDto),
            Health = dto.Healthcheck is { } health ? Health(health) : null,
            Hosts = Wire.Strings(dto.Hosts),
            Dns = dto.DnsConfig is { } dns ? Dns(dns) : null,
            Sysctls = Wire.Strings(dto.Sysctls),
            CapabilityAdd = Wire.Strings(dto.CapabilityAdd),
            CapabilityDrop = Wire.Strings(dto.CapabilityDrop),
            Ulimits = Wire.List(dto.Ulimits, ulimit =>
                new Ulimit { Name = ulimit.Name ?? "", Soft = ulimit.Soft, Hard = ulimit.Hard }),
            OomScoreAdj = dto.OomScoreAdj,
            NoNewPrivileges = dto.Privileges?.NoNewPrivileges ?? false,
            Profiles = PrivilegesMapper.FromDto(dto.Privileges),
            Secrets = Wire.List(dto.Secrets, SecretOrConfigMapper.FromDto),
            Configs = Wire.List(dto.Configs, SecretOrConfigMapper.FromDto),
        };
    }

    public static ContainerSpecDto ToDto(ContainerSpec spec) => new()
    {
        Image = Wire.OrNull(spec.Image),
        Labels = Wire.OrNull(spec.Labels),
        Command = Wire.OrNull(spec.Command),
        Args = Wire.OrNull(spec.Args),
        Hostname = Wire.OrNull(spec.Hostname),
        Env = Wire.OrNull(spec.Env),
        Dir = Wire.OrNull(spec.Dir),
        User = Wire.OrNull(spec.User),
        Groups = Wire.OrNull(spec.Groups),
        Init = spec.Init,
        StopSignal = Wire.OrNull(spec.StopSignal),
        StopGracePeriod = Wire.Nanoseconds(spec.StopGracePeriod),
        Tty = spec.Tty,
        OpenStdin = spec.OpenStdin,
        ReadOnly = spec.ReadOnly,
        Mounts = Wire.ListOrNull(spec.Mounts, MountMapper.ToDto),
        Healthcheck = spec.Health is { } health ? Health(health) : null,
        Hosts = Wire.OrNull(spec.Hosts),
        DnsConfig = spec.Dns is { } dns ? Dns(dns) : null,
        Isolation = DefaultIsolation,
        Sysctls = Wire.OrNull(spec.Sysctls),
        CapabilityAdd = Wire.OrNull(spec.CapabilityAdd),
        CapabilityDrop = Wire.OrNull(spec.CapabilityDrop),
        Ulimits = Wire.ListOrNull(spec.Ulimits, ulimit =>
            new UlimitDto { Name = ulimit.Name, Soft = ulimit.Soft, Hard = ulimit.Hard }),
        OomScoreAdj = spec.OomScoreAdj,
        Privileges = PrivilegesMapper.ToDto(spec),
        Secrets = Wire.ListOrNull(spec.Secrets, SecretOrConfigMapper.ToDto<SecretReferenceDto>),
        Configs = Wire.ListOrNull(spec.Configs, SecretOrConfigMapper.ToDto<ConfigReferenceDto>),
    };

    private static HealthCheck Health(HealthcheckDto dto) => new()
    {
        Test = Wire.Strings(dto.Test),
        Interval = Wire.Time(dto.Interval, "ContainerSpec.Healthcheck.Interval"),
        Timeout = Wire.Time(dto.Timeout, "ContainerSpec.Healthcheck.Timeout"),
        StartPeriod = Wire.Time(dto.StartPeriod, "ContainerSpec.Healthcheck.StartPeriod"),
        StartInterval = Wire.Time(dto.StartInterval, "ContainerSpec.Healthcheck.StartInterval"),
        Retries = dto.Retries,
    };

    private static HealthcheckDto Health(HealthCheck health) => new()
    {
        Test = Wire.OrNull(health.Test),
        Interval = Wire.Nanoseconds(health.Interval),
        Timeout = Wire.Nanoseconds(health.Timeout),
        StartPeriod = Wire.Nanoseconds(health.StartPeriod),
        StartInterval = Wire.Nanoseconds(health.StartInterval),
        Retries = health.Retries,
    };

    private static DnsConfig Dns(DnsConfigDto dto) => new()
    {
        Nameservers = Wire.Strings(dto.Nameservers),
        Search = Wire.Strings(dto.Search),
        Options = Wire.Strings(dto.Options),
    };

    private static DnsConfigDto Dns(DnsConfig dns) => new()
    {
        Nameservers = Wire.OrNull(dns.Nameservers),
        Search = Wire.OrNull(dns.Search),
        Options = Wire.OrNull(dns.Options),
    };
}
