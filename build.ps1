# Builds xcron_server.exe, or xcron_server on other systems: a single file that runs without .NET on the machine.
# Uses NativeAOT if it can be built here, and otherwise ReadyToRun. -Aot or -R2r selects one.
# NativeAOT needs a static SQLite for the history. On Windows, the variable STATIC_SQLITE must name its .lib file.
# -Runtime, such as win-x64, builds ReadyToRun for another system. Written for Windows PowerShell 5.1 and later.
param([switch] $Aot, [switch] $R2r, [string] $Runtime)

Set-StrictMode -Version Latest
$ErrorActionPreference = 'Stop'
$env:DOTNET_NOLOGO = '1'
$env:DOTNET_CLI_TELEMETRY_OPTOUT = '1'
$env:MSBUILDDISABLENODEREUSE = '1'

if ($Aot -and $R2r) { throw 'build.ps1: -Aot or -R2r, not both' }
if (-not (Get-Command dotnet -ErrorAction SilentlyContinue)) {
    throw 'build.ps1: there is no dotnet; the .NET 10 SDK is needed: https://dotnet.microsoft.com/download'
}

# The SDK knows its system. RuntimeInformation can lack OSArchitecture in Windows PowerShell.
$project = Join-Path $PSScriptRoot 'XCron.Daemon'
$ownRuntime = dotnet msbuild $project '-getProperty:NETCoreSdkPortableRuntimeIdentifier'
if ($LASTEXITCODE -ne 0) { throw "build.ps1: the .NET 10 SDK is needed. $ownRuntime" }
$rid = if ($Runtime) { $Runtime } else { "$ownRuntime".Trim() }

$sqlite = $env:STATIC_SQLITE
if (-not $sqlite -and $rid -notlike 'win-*' -and (Get-Command clang -ErrorAction SilentlyContinue)) {
    $sqlite = clang -print-file-name=libsqlite3.a
}

# Returns what NativeAOT needs in addition to the SDK but is missing, or nothing.
function Get-MissingForAot {
    if ($rid -ne "$ownRuntime".Trim()) { return "a machine with $rid" }
    if (-not ($sqlite -and (Test-Path -LiteralPath $sqlite))) { return 'a static SQLite, named in STATIC_SQLITE' }
    if ($rid -notlike 'win-*') {
        if (Get-Command clang -ErrorAction SilentlyContinue) { return }
        return 'clang'
    }

    $vswhere = "${env:ProgramFiles(x86)}\Microsoft Visual Studio\Installer\vswhere.exe"
    $component = if ($rid -eq 'win-arm64') { 'ARM64' } else { 'x86.x64' }
    $query = '-latest', '-prerelease', '-products', '*', '-property', 'installationPath',
        '-requires', "Microsoft.VisualStudio.Component.VC.Tools.$component"
    if ((Test-Path $vswhere) -and (& $vswhere @query)) { return }
    return 'the C++ build tools (winget install Microsoft.VisualStudio.2022.BuildTools --override ' +
        '"--passive --add Microsoft.VisualStudio.Workload.VCTools --includeRecommended")'
}

# Returns whether the build has succeeded.
function Publish-Server([string] $Way, [string[]] $Options) {
    $script:way = $Way
    $script:output = Join-Path $PSScriptRoot "artifacts/server/$rid-$Way"
    if (Test-Path -LiteralPath $output) { Remove-Item -Recurse -Force -LiteralPath $output }
    dotnet publish $project -r $rid -c Release @Options -o $output | Out-Host
    return $LASTEXITCODE -eq 0
}

# Returns why there is no native file, or nothing.
function Publish-Native {
    $missing = Get-MissingForAot
    if ($missing) { return "NativeAOT needs $missing" }
    Write-Host "build.ps1: NativeAOT for $rid"
    $options = '-p:PublishAot=true', "-p:StaticSqlite=$((Resolve-Path -LiteralPath $sqlite).Path)"
    if (-not (Publish-Server aot $options)) { return 'the NativeAOT build has failed with the errors above' }
}

$obstacle = if ($R2r) { $null } else { Publish-Native }
if ($obstacle -and $Aot) { throw "build.ps1: $obstacle" }
if ($obstacle) { Write-Host "build.ps1: $obstacle, so this builds ReadyToRun" }
if ($obstacle -or $R2r) {
    Write-Host "build.ps1: ReadyToRun for $rid"
    $options = '--self-contained', '-p:PublishReadyToRun=true', '-p:PublishSingleFile=true', '-p:PublishTrimmed=true'
    if (-not (Publish-Server r2r $options)) { exit 1 }
}

$ending = if ($rid -like 'win-*') { '.exe' } else { '' }
$server = Join-Path $PSScriptRoot "xcron_server$ending"
Move-Item -Force -LiteralPath "$output/XCron.Daemon$ending" $server
$mebibytes = [math]::Round((Get-Item -LiteralPath $server).Length / 1MB)
Write-Host "build.ps1: $server ($way, $mebibytes MB)"
